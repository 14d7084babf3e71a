using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using AkkaKv.Hosting;

var builder = Host.CreateApplicationBuilder(args);
var port = builder.Configuration.GetValue("port", 4100);
builder.Services.AddAkkaKvClient("kv").AddAkka("shop", akka => akka.WithRemoting("127.0.0.1", port)
    .WithClustering(new ClusterOptions { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{port}"] })
    .WithAkkaKvPersistence(journal => journal.AddEvent<ItemAdded>("item-added", tag: "order"))
    .WithShardRegion<Order>(
        "order", id => Props.Create(() => new Order(id)), HashCodeMessageExtractor.Create(50, m => ((AddItem)m).Order), new ShardOptions())
    .WithActors((_, registry) => registry.Get<Order>().Tell(new AddItem("7", "apple"))));
builder.Build().Run();

record AddItem(string Order, string Item);

record ItemAdded(string Item);

/// <summary>Gains one apple each time the program runs, because its events are stored in the cluster.</summary>
sealed class Order : ReceivePersistentActor
{
    private readonly List<string> _items = [];

    public Order(string id)
    {
        PersistenceId = $"order-{id}";
        Recover<ItemAdded>(Apply);
        Command<AddItem>(add => Persist(new ItemAdded(add.Item), added =>
        {
            Apply(added);
            Console.WriteLine($"Order {id}: {string.Join(", ", _items)}");
        }));
    }

    public override string PersistenceId { get; }

    private void Apply(ItemAdded added) => _items.Add(added.Item);
}
