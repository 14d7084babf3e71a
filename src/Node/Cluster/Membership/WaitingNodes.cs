using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node outside the ring that wants to join.</summary>
/// <param name="Card">The node's description of itself.</param>
/// <param name="Since">When its current unbroken series of announcements began.</param>
internal sealed record WaitingNode(MemberCard Card, DateTimeOffset Since)
{
    public string Name => Card.Name;
}

/// <summary>
/// The nodes that have announced themselves recently. A node outside the ring does so in rounds (<see cref="SpareSchedule"/>), and is
/// forgotten after it has missed two. Thread-safe.
/// </summary>
internal sealed class WaitingNodes(TimeProvider time)
{
    private const int MissedRounds = 2;
    private const long GraceMilliseconds = 5_000;

    /// <summary>Silent nodes are evicted when this many nodes are tracked.</summary>
    private const int Limit = 1_024;

    private readonly ConcurrentDictionary<ulong, (MemberCard Card, DateTimeOffset Since, long LastAt)> _nodes = new();
    private long _roundMilliseconds = SpareSchedule.ShortestRoundMilliseconds;

    /// <summary>Sets the current ring, whose size determines how often nodes announce themselves.</summary>
    public void Use(RingDocument ring) => Volatile.Write(ref _roundMilliseconds, SpareSchedule.RoundMilliseconds(ring));

    /// <summary>Records a node's announcement.</summary>
    public void Note(MemberCard card)
    {
        if (_nodes.Count >= Limit)
        {
            foreach (var (replica, entry) in _nodes)
            {
                if (IsSilent(entry.LastAt)) _nodes.TryRemove(replica, out _);
            }
        }

        var now = time.GetTimestamp();
        var first = _nodes.TryGetValue(card.Replica, out var before) && !IsSilent(before.LastAt) ? before.Since : time.GetUtcNow();
        if (_nodes.Count < Limit || before.Card is not null) _nodes[card.Replica] = (card, first, now);
    }

    /// <summary>The waiting nodes that are not in the ring, ordered by name. Without a ring, all waiting nodes.</summary>
    public ImmutableArray<WaitingNode> Outside(Ring? ring) =>
    [
        .. _nodes.Values.Where(entry => !IsSilent(entry.LastAt) && ring?.StateOf(new ReplicaId(entry.Card.Replica)) is null)
            .Select(entry => new WaitingNode(entry.Card, entry.Since)).OrderBy(node => node.Name, StringComparer.Ordinal),
    ];

    private bool IsSilent(long lastAt) =>
        time.GetElapsedTime(lastAt).TotalMilliseconds > (MissedRounds * Volatile.Read(ref _roundMilliseconds)) + GraceMilliseconds;
}
