// Sessions are stored in the cluster, so all application servers share them.
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkkaKvClient("kv").AddAkkaKvDistributedCache("web/").AddSession();
var app = builder.Build();
app.UseSession();
app.MapGet("/", (HttpContext http) =>
{
    var visits = (http.Session.GetInt32("visits") ?? 0) + 1;
    http.Session.SetInt32("visits", visits);
    return $"Visit {visits}";
});
app.Run();
