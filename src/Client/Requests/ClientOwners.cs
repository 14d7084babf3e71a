using System.Numerics;

namespace AkkaKv.Protocol;

/// <summary>
/// A <see cref="ClientRing"/> with the links to its members: finds the owners of a key. Immutable, except for the state of the links.
/// </summary>
internal sealed class ClientOwners
{
    private readonly LaneLink[][] _owners;
    private readonly (ClientRingMember Member, LaneLink? Link)[] _members;
    private readonly int _shift;

    /// <summary>Throws <see cref="ArgumentException"/> if the ring is inconsistent.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="linkTo">Returns the link to a member, or null if its address is unknown and other owners must be used.</param>
    public ClientOwners(ClientRing ring, Func<ClientRingMember, LaneLink?> linkTo)
    {
        if (!BitOperations.IsPow2(ring.Partitions.Length))
            throw new ArgumentException("The number of partitions is not a power of two.", nameof(ring));
        if (ring.Partitions.Any(partition => partition.Owners.Any(index => (uint)index >= (uint)ring.Members.Length)))
            throw new ArgumentException("A partition has an owner that is not a member.", nameof(ring));
        Ring = ring;
        _shift = 64 - BitOperations.Log2((uint)ring.Partitions.Length);
        var links = new LaneLink?[ring.Members.Length];
        _owners = [.. ring.Partitions.Select(partition => partition.Owners.Select(LinkOf).OfType<LaneLink>().ToArray())];
        IsPartial = ring.Partitions.Where((partition, index) => partition.Owners.Length > _owners[index].Length).Any();
        var indexes = ring.Partitions.SelectMany(partition => partition.Owners).Distinct().ToList();
        _members = [.. indexes.Select(index => (ring.Members[index], links[index]))];
        var names = indexes.Select(DataCenterOf).Distinct().ToList();
        SpansDataCenters = names.Count > 1;
        WriteQuorum = SpansDataCenters || IsPartial ? 0 : ring.WriteQuorum;
        DataCenters = SpansDataCenters ? [.. names.Where(name => ReplicasIn(name) > 0).OrderByDescending(ReplicasIn)] : names;

        string DataCenterOf(int index) => ring.Members[index].DataCenter;

        int ReplicasIn(string name) => ring.Partitions.Min(partition => partition.Owners.Count(index => DataCenterOf(index) == name));

        // Only owners get a link. Members that own nothing, such as those that have left, do not.
        LaneLink? LinkOf(int index) => links[index] ??= linkTo(ring.Members[index]);
    }

    /// <summary>True if some owners are missing because their address is unknown.</summary>
    public bool IsPartial { get; }

    public ClientRing Ring { get; }

    public long Epoch => Ring.Epoch;

    /// <summary>The owners whose address is unknown, or whose lane is closed.</summary>
    public IEnumerable<UnreachableOwner> Unreachable => _members.Where(owner => owner.Link is not { IsOpen: true })
        .Select(owner => new UnreachableOwner(owner.Member.Replica, owner.Member.LanePort));

    public bool SpansDataCenters { get; }

    /// <summary>How many of the links in <see cref="Of"/> a default write needs; 0 if that is unknown.</summary>
    public int WriteQuorum { get; }

    /// <summary>The data centers that own every partition, those with the most replicas first.</summary>
    public IReadOnlyList<string> DataCenters { get; }

    /// <summary>The links to all nodes that own a partition.</summary>
    public IEnumerable<LaneLink> Links => _owners.SelectMany(owners => owners).Distinct();

    /// <summary>The owners of a token, in order of preference.</summary>
    public ReadOnlySpan<LaneLink> Of(Token token) => _owners[_shift == 64 ? 0 : (int)(token.Value >> _shift)];
}
