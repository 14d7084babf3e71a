using AkkaKv;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

// Start this program several times, and the processes share the work.
var builder = Host.CreateApplicationBuilder(args);
builder.Configuration["ConnectionStrings:akkakv"] ??= "http://127.0.0.1:8081";
var copy = new ProductCopy(builder.Configuration["Database"] ?? "products.db");

builder.Services.AddAkkaKvClient();
builder.Services.AddAkkaKvDeclarations(new AkkaKvDeclarations().Feed("product/", TimeSpan.FromHours(24)));
// The copy checks fencing tokens, so a range need not pause while its lock is unreachable.
var options = new AkkaKvFeedOptions { ContinuesWithoutLock = true };
builder.Services.AddAkkaKvFeedProcessor<byte[]>("sqlite-copy", "product/", (_, batch, stop) => copy.ApplyAsync(batch, stop), options);

await builder.Build().RunAsync();
