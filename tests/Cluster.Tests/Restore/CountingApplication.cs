using Akka.Actor;
using Akka.Configuration;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>An actor system with one <see cref="CountingActor"/>.</summary>
internal static class CountingApplication
{
    /// <summary>Starts the application, and returns its actor's count after the increments.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="increments">The number of events to persist.</param>
    /// <param name="untilDeleted">If set, the actor deletes its events after a snapshot, and runs until this key is gone.</param>
    /// <param name="id">The actor's persistence ID.</param>
    public static async Task<long> CountAsync(IAkkaKvClient client, int increments, string? untilDeleted = null, string id = "cart")
    {
        var config = ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.akkakv { timeout = 30s, request-timeout = 10s }
            """).WithFallback(AkkaKvPersistence.ConfigFor());
        using var system = ActorSystem.Create("shop", BootstrapSetup.Create().WithConfig(config).And(new AkkaKvPersistenceSetup(client)));
        var failure = new TaskCompletionSource<Exception>();
        var actor = system.ActorOf(Props.Create<CountingActor>(id, untilDeleted is not null, failure));
        var count = 0L;
        for (var increment = 0; increment < increments; increment++)
        {
            var reply = actor.Ask<long>(CountingActor.Request.Increment);
            if (await Task.WhenAny(reply, failure.Task) != reply) throw await failure.Task;
            count = await reply;
        }

        if (untilDeleted is not null)
            await Eventually.HoldsAsync(async () => await client.SendAsync(new Get(untilDeleted)) is NotFound, "the events are removed");
        await system.Terminate();
        return count;
    }
}
