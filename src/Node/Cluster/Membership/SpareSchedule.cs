using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The nodes that a spare contacts in one tick.</summary>
/// <param name="Polled">The node to ask for its ring; null for none.</param>
/// <param name="Told">The members to tell that the spare is waiting. They do not respond.</param>
internal sealed record SpareContacts(NodeAddress? Polled, IReadOnlyList<NodeAddress> Told);

/// <summary>Chooses the nodes that a spare contacts, so that its traffic does not grow with the cluster. A pure state machine.</summary>
/// <remarks>
/// A spare is a node that knows the ring, but is not in it. It asks one node at a time for its ring: alternately a member, and a seed or
/// caller, in case the members have moved. Any member can admit a spare, so it tells all of them at first, and then reminds them in turn.
/// </remarks>
/// <param name="self">The spare. It determines the order of the members.</param>
internal sealed class SpareSchedule(ReplicaId self)
{
    public const long TickMilliseconds = 500;

    public const long ShortestRoundMilliseconds = 5_000;

    private const int TicksPerPoll = 5;
    private const int FirstAnnouncementsPerTick = 32;

    private long _ticks;
    private long _polls;
    private long _told;

    /// <summary>The longest time between two reminders to the same member.</summary>
    public static long RoundMilliseconds(RingDocument ring) =>
        Math.Max(ShortestRoundMilliseconds, ring.Members.Count(member => member.IsPresent) * TickMilliseconds);

    /// <param name="ring">The ring that the spare waits to join.</param>
    /// <param name="seedsAndCallers">The other nodes that may lead to its members.</param>
    public SpareContacts Tick(RingDocument ring, IReadOnlyList<NodeAddress> seedsAndCallers)
    {
        // Replica IDs are random, so this order mixes racks and data centers, and differs among spares.
        var members = ring.Members.Where(member => member.IsPresent).OrderBy(member => member.ReplicaId.Value ^ self.Value)
            .Select(NodeAddress.InRing).ToList();
        _ticks++;
        NodeAddress? polled = _ticks % TicksPerPoll == 0 ? NextToPoll(members, seedsAndCallers) : null;
        return new SpareContacts(polled, NextToTell(members, RoundMilliseconds(ring)));
    }

    private NodeAddress NextToPoll(List<NodeAddress> members, IReadOnlyList<NodeAddress> seedsAndCallers)
    {
        var candidates = _polls % 2 == 1 && seedsAndCallers.Count > 0 ? seedsAndCallers : members;
        var next = candidates[(int)(_polls / 2 % candidates.Count)];
        _polls++;
        return next;
    }

    private List<NodeAddress> NextToTell(List<NodeAddress> members, long roundMilliseconds)
    {
        var count = _told < members.Count
            ? Math.Min(members.Count, FirstAnnouncementsPerTick)
            : (int)Math.Ceiling((double)members.Count * TickMilliseconds / roundMilliseconds);
        var next = Enumerable.Range(0, count).Select(step => members[(int)((_told + step) % members.Count)]).ToList();
        _told += count;
        return next;
    }
}
