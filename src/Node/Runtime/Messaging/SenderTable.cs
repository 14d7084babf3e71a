using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The actors that send requests to other nodes. An actor's index is part of its request numbers (<see cref="SenderMark"/>), so that a lane
/// can route each response back. Thread-safe.
/// </summary>
internal sealed class SenderTable
{
    /// <summary>A mark has eight bits for the index.</summary>
    private const int Limit = 256;

    private readonly Lock _gate = new();
    private volatile IActorRef[] _senders = [];

    /// <summary>
    /// Returns an actor's index, which stays the same if the actor restarts. The actor must register before it reads the node's ring, or it
    /// could miss a <see cref="RingChanged"/>.
    /// </summary>
    public int Register(IActorRef sender)
    {
        lock (_gate)
        {
            if (!_senders.Contains(sender)) _senders = [.. _senders, sender];
            Invariant.Assert(_senders.Length <= Limit);
            return Array.IndexOf(_senders, sender);
        }
    }

    /// <summary>The actor that sent the request with this number; null if there is none.</summary>
    public IActorRef? SenderOf(ulong number)
    {
        var senders = _senders;
        var index = SenderMark.SenderOf(number);
        return index < senders.Length ? senders[index] : null;
    }

    /// <summary>Sends a message to every registered actor.</summary>
    public void TellAll(object message, IActorRef from)
    {
        IActorRef[] senders;
        lock (_gate) senders = _senders;
        foreach (var sender in senders) sender.Tell(message, from);
    }
}
