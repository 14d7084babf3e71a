using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Configuration;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>An actor system with several <see cref="CountingActor"/>s. Each step persists one event in each of them.</summary>
internal abstract class PersistentApplication(int actorCount, bool deletesEvents) : Application
{
    private Dictionary<string, IActorRef> _actors = [];
    private TaskCompletionSource<Exception> _failure = new();

    protected ActorSystem ActorSystem { get; private set; } = null!;

    protected IEnumerable<string> PersistenceIds => Enumerable.Range(0, actorCount).Select(actor => $"actor-{actor}");

    public override Task<Dictionary<string, long>> ReadAsync() => AskAllAsync(CountingActor.Request.Read);

    public override Task WriteAsync() => AskAllAsync(CountingActor.Request.Increment);

    protected override Task OnStartAsync()
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence {
              akkakv { key-prefix = "{{Prefix}}events/", timeout = 30s, request-timeout = 10s }
              journal.akkakv { all-events = on, head-interval = 4 }
            }
            """).WithFallback(AkkaKvPersistence.ConfigFor());
        ActorSystem = ActorSystem.Create("application", BootstrapSetup.Create().WithConfig(config).And(new AkkaKvPersistenceSetup(Client)));
        _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _actors = PersistenceIds.ToDictionary(
            id => id, id => ActorSystem.ActorOf(Props.Create<CountingActor>(id, deletesEvents, _failure)));
        return Task.CompletedTask;
    }

    protected override Task OnStopAsync() => ActorSystem.Terminate();

    private async Task<Dictionary<string, long>> AskAllAsync(CountingActor.Request request)
    {
        var counts = Task.WhenAll(_actors.Select(async actor => KeyValuePair.Create(actor.Key, await actor.Value.Ask<long>(request))));
        await Task.WhenAny(counts, _failure.Task);
        if (_failure.Task.IsCompleted) ExceptionDispatchInfo.Throw(await _failure.Task);
        return new(await counts);
    }
}

/// <summary>Actors that delete their events after each snapshot, so they cannot recover without it.</summary>
internal sealed class TruncatedJournalApplication() : PersistentApplication(actorCount: 2, deletesEvents: true)
{
    public override string Prefix => "truncated/";

    public override string? StrongPrefix => null;
}
