using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

var builder = WebApplication.CreateBuilder(args);
var port = builder.Configuration.GetValue("port", 4100);
var seed = $"akka.tcp://shop@127.0.0.1:{builder.Configuration.GetValue("seed-port", 4100)}";
var byKey = HashCodeMessageExtractor.Create(50, message => (message as ValueRequest)?.Key);
builder.Services.AddAkkaKvClient("kv").AddAkka("shop", akka => akka
    .WithAkkaKvClient()
    .WithRemoting("127.0.0.1", port)
    .WithClustering(new ClusterOptions { SeedNodes = [seed], MinimumNumberOfMembers = 2 })
    .WithShardRegion<CartActor>("cart", (_, _, di) => _ => di.Props<CartActor>(), byKey, new ShardOptions()));

var app = builder.Build();
app.MapPost("/carts/{id}/{item}", (string id, string item) => SendAsync(new AddItem($"cart/{id}", item)));
app.MapGet("/carts/{id}", (string id) => SendAsync(new GetValue<Cart>($"cart/{id}")));
app.Run();

async Task<IResult> SendAsync(ValueRequest request)
{
    var carts = await app.Services.GetRequiredService<IRequiredActor<CartActor>>().GetAsync();
    return await carts.Ask(request, TimeSpan.FromMinutes(1)) switch
    {
        ValueRead<Cart> read => Results.Ok(read.Value?.Items ?? []),
        ValueUpdated<Cart> or Written => Results.NoContent(),
        RequestFailure failure => Results.Problem(failure.Message, statusCode: failure.IsTransient ? 503 : 400),
        var other => Results.Problem($"{other}"),
    };
}
