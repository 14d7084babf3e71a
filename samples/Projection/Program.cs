using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv;
using AkkaKv.Hosting;

// Prints the events from samples/Orders. The offset is stored after each event, so a restart resumes where it stopped.
var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddAkkaKvClient("kv")
    .AddAkka("shop", akka => akka.WithAkkaKvPersistence(journal => journal.AddEvent<ItemAdded>("item-added")));
using var host = builder.Build();
await host.StartAsync();
var (system, kv) = (host.Services.GetRequiredService<ActorSystem>(), host.Services.GetRequiredService<IAkkaKvClient>());
var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
var done = await kv.GetValueAsync<long>("projection/orders") ?? 0;
Console.WriteLine($"Resuming after offset {done}");
await journal.EventsByTag("order", Offset.Sequence(done)).SelectAsync(1, async e =>
{
    Console.WriteLine($"{e.PersistenceId}: {e.Event}");
    await kv.PutAsync("projection/orders", ((Sequence)e.Offset).Value);
    return e;
}).RunWith(Sink.Ignore<EventEnvelope>(), system.Materializer());

record ItemAdded(string Item);
