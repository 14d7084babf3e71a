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
/// The nodes that have announced themselves recently. A node outside the ring does so every half second, so it is forgotten soon after it
/// stops. Thread-safe.
/// </summary>
internal sealed class WaitingNodes(TimeProvider time)
{
    /// <summary>A node that is silent for longer than this is no longer considered waiting.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>Silent nodes are evicted when this many nodes are tracked.</summary>
    private const int Limit = 1_024;

    private readonly ConcurrentDictionary<ulong, (MemberCard Card, DateTimeOffset Since, long LastAt)> _heard = new();

    /// <summary>Records a node's announcement.</summary>
    public void Note(MemberCard card)
    {
        if (_heard.Count >= Limit)
        {
            foreach (var (replica, heard) in _heard)
            {
                if (IsSilent(heard.LastAt)) _heard.TryRemove(replica, out _);
            }
        }

        var now = time.GetTimestamp();
        var first = _heard.TryGetValue(card.Replica, out var before) && !IsSilent(before.LastAt) ? before.Since : time.GetUtcNow();
        if (_heard.Count < Limit || before.Card is not null) _heard[card.Replica] = (card, first, now);
    }

    /// <summary>The waiting nodes that are not in the ring, ordered by name. Without a ring, all waiting nodes.</summary>
    public ImmutableArray<WaitingNode> Outside(Ring? ring) =>
    [
        .. _heard.Values.Where(heard => !IsSilent(heard.LastAt) && ring?.StateOf(new ReplicaId(heard.Card.Replica)) is null)
            .Select(heard => new WaitingNode(heard.Card, heard.Since)).OrderBy(node => node.Name, StringComparer.Ordinal),
    ];

    private bool IsSilent(long lastAt) => time.GetElapsedTime(lastAt) > Patience;
}
