using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaKv;
using AkkaKv.Hosting;
using AkkaKv.Node;
using Shop;

// Carts and sessions are AkkaKv values, orders are persistent actors, and the bestseller list is a projection of order events.
// An index finds the logins of a user.
var builder = WebApplication.CreateBuilder(args);

// Without a connection string, start an embedded single-node cluster.
await using var node = builder.Configuration.GetConnectionString("kv") is null ? await OwnCluster.StartAsync(builder.Configuration) : null;
if (node is not null) builder.Configuration["ConnectionStrings:kv"] = node.HttpAddress.ToString();

var port = builder.Configuration.GetValue("akka-port", 4100);
builder.Services.AddAkkaKvClient("kv").AddAkkaKvDistributedCache("session/").AddSession().AddHostedService<Bestsellers>();
builder.Services.AddSingleton<Logins>().AddAkkaKvDeclarations(new AkkaKvDeclarations().Index(Logins.Index, Logins.Prefix, Logins.Path));
builder.Services.AddAkka("shop", akka => akka.WithRemoting("127.0.0.1", port)
    .WithClustering(new ClusterOptions { SeedNodes = [builder.Configuration.GetValue("seed", $"akka.tcp://shop@127.0.0.1:{port}")!] })
    .WithAkkaKvPersistence(journal => journal.AddEvent<OrderPlaced>("order-placed", tag: Order.Tag))
    .WithShardRegion<Order>(
        "order",
        id => Props.Create(() => new Order(id)),
        HashCodeMessageExtractor.Create(50, message => ((IOrderMessage)message).Id),
        new ShardOptions()));

var app = builder.Build();
app.UseSession();
app.MapGet("/", async (HttpContext http, IAkkaKvClient kv, Logins logins, CancellationToken stop) =>
{
    var user = await logins.UserOfAsync(http.Session, stop);
    var cart = await kv.GetValueAsync<Cart>(CartOf(http), stop) ?? Cart.Empty;
    return Results.Content(Page.Of(user, cart, await kv.GetValueAsync<Sales>(Sales.Key, stop) ?? Sales.None), "text/html");
});
app.MapPost("/sign-in", async (HttpContext http, Logins logins, CancellationToken stop) =>
{
    var form = http.Request.HasFormContentType ? await http.Request.ReadFormAsync(stop) : FormCollection.Empty;
    if (form["user"] is not [{ Length: > 0 and <= 100 } user]) return Results.BadRequest("Enter a name of at most 100 characters.");
    await logins.SignInAsync(http.Session, user, stop);
    return Results.Redirect("/");
});
app.MapPost("/sign-out", async (HttpContext http, Logins logins, CancellationToken stop) =>
{
    if (await logins.UserOfAsync(http.Session, stop) is { } user) await logins.SignOutEverywhereAsync(user, stop);
    return Results.Redirect("/");
});
app.MapPost("/cart/{item}", async (string item, HttpContext http, IAkkaKvClient kv, CancellationToken stop) =>
{
    if (!Page.Items.Contains(item)) return Results.NotFound($"Unknown item: {item}.");
    await kv.UpdateAsync<Cart>(CartOf(http), cart => (cart ?? Cart.Empty).Add(item), stop);
    return Results.Redirect("/");
});
app.MapPost("/order", async (HttpContext http, IAkkaKvClient kv, IRequiredActor<Order> orders, CancellationToken stop) =>
{
    var key = CartOf(http);
    if (await kv.GetValueAsync<Cart>(key, stop) is not { Items.Count: > 0 } cart) return Results.BadRequest("The cart is empty.");
    // The order uses the cart's ID, which makes a repeated submission idempotent.
    var id = key["cart/".Length..];
    await orders.ActorRef.Ask<OrderPlaced>(new PlaceOrder(id, [.. cart.Items]), TimeSpan.FromSeconds(20), stop);
    http.Session.Remove("cart");
    await kv.DeleteAsync(key, stop);
    return Results.Redirect($"/orders/{id}");
});
app.MapGet("/orders/{id}", async (string id, IRequiredActor<Order> orders, CancellationToken stop) =>
    await orders.ActorRef.Ask<OrderPlaced>(new GetOrder(id), TimeSpan.FromSeconds(20), stop) is { Items.Length: > 0 } order
        ? Results.Text($"Order {id}: {string.Join(", ", order.Items)}")
        : Results.NotFound("Order not found."));
await app.RunAsync();

// Returns the key of the visitor's cart, which is stored in the session.
static string CartOf(HttpContext http)
{
    if (http.Session.GetString("cart") is { } known) return known;
    var key = $"cart/{Guid.NewGuid():N}";
    http.Session.SetString("cart", key);
    return key;
}
