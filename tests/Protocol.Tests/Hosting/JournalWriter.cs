using Akka.Actor;
using Akka.Persistence;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>A persistent actor that stores the events that it is sent.</summary>
internal sealed class JournalWriter : ReceivePersistentActor
{
    public JournalWriter(string id)
    {
        PersistenceId = id;
        var caller = ActorRefs.Nobody as IActorRef;
        RecoverAny(_ => { });
        Command<object[]>(events =>
        {
            PersistAll(events, _ => { });
            DeferAsync(true, done => Sender.Tell(done));
        });
        Command<long>(to =>
        {
            caller = Sender;
            DeleteMessages(to);
        });
        Command<DeleteMessagesSuccess>(_ => caller.Tell(true));
    }

    public override string PersistenceId { get; }

    /// <summary>Starts an actor, and persists each event in a row of its own.</summary>
    public static Task WriteAsync(ActorSystem system, string id, params object[] events) =>
        SendAsync(system, id, events.Select(one => new[] { one }));

    /// <summary>Starts an actor, and sends it arrays of events to persist together, or sequence numbers to delete to.</summary>
    public static async Task SendAsync(ActorSystem system, string id, IEnumerable<object> commands)
    {
        var writer = system.ActorOf(Props.Create(() => new JournalWriter(id)));
        foreach (var command in commands) await writer.Ask<bool>(command, Eventually.Limit);
        system.Stop(writer);
    }
}
