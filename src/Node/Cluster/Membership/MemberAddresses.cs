using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The address at which other nodes reach a node.</summary>
internal readonly record struct NodeAddress(string Host, int Port)
{
    /// <summary>The address of a member in the ring document.</summary>
    public static NodeAddress InRing(RingMember member) => new(member.Host, member.Port);

    public static NodeAddress Of(Address system) => new(system.Host ?? "", system.Port ?? 0);

    /// <summary>Parses host:port as Akka does, so that the result can be compared with <see cref="Of"/>.</summary>
    public static NodeAddress Parse(string text) => Of(Address.Parse($"akka.tcp://node@{text}"));

    /// <summary>The address of the actor system here, with the protocol and name of the local one.</summary>
    public Address In(Address local) => new(local.Protocol, local.System, Host, Port);

    /// <summary>Compares without case, because Akka converts host names to lowercase, and the ring does not.</summary>
    public bool IsSameAs(NodeAddress other) => Port == other.Port && string.Equals(Host, other.Host, StringComparison.OrdinalIgnoreCase);
}

/// <summary>
/// The members' current addresses. The ring holds the address that each member had when the ring was decided. A node that restarts
/// elsewhere announces its new address with its replica ID, and that address takes precedence until a later ring change adopts it
/// (<see cref="Corrected"/>).
/// </summary>
/// <remarks>Thread-safe. It stores one current address per known node, and up to <see cref="FormerLimit"/> former addresses.</remarks>
internal sealed class MemberAddresses(ReplicaId self)
{
    private const int FormerLimit = 1024;

    private readonly ConcurrentDictionary<ReplicaId, NodeAddress> _announced = new();
    private readonly ConcurrentDictionary<NodeAddress, ReplicaId> _former = new();
    private readonly ConcurrentDictionary<ReplicaId, int> _lanePorts = new();
    private int _version;

    /// <summary>Changes whenever an address changes, so that callers can cache what they derive from addresses.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>A member's current address.</summary>
    public NodeAddress Of(RingMember member) =>
        _announced.TryGetValue(member.ReplicaId, out var announced) ? announced : NodeAddress.InRing(member);

    /// <summary>
    /// Records the address that a node has announced. The caller must ignore announcements from a copy of a node that is alive elsewhere.
    /// </summary>
    public void Note(ReplicaId replica, NodeAddress address)
    {
        if (address.Port == 0 || address.Host.Length == 0) return;
        var before = _announced.GetValueOrDefault(replica);
        if (before == address) return;
        _announced[replica] = address;
        if (before.Host is not null && _former.Count < FormerLimit) _former[before] = replica;
        Interlocked.Increment(ref _version);
    }

    /// <summary>The port on which a member accepts lane connections; 0 if unknown.</summary>
    public int LanePortOf(ReplicaId replica) => _lanePorts.GetValueOrDefault(replica);

    /// <summary>Records the port on which a member, or this node, accepts lane connections.</summary>
    public void SetLanePort(ReplicaId replica, int port) => _lanePorts[replica] = port;

    /// <summary>Handles a new ring. If it changes the address of a member, that address is newer than the announced one.</summary>
    public void OnRing(Ring? before, Ring ring)
    {
        foreach (var member in ring.Members.Where(member => member.ReplicaId != self))
        {
            if (before?.MemberOf(member.ReplicaId) is { } known && NodeAddress.InRing(known) != NodeAddress.InRing(member))
                Note(member.ReplicaId, NodeAddress.InRing(member));
        }
    }

    /// <summary>The member at each current or former address. If several members have used an address, its current user wins.</summary>
    public IReadOnlyDictionary<NodeAddress, ReplicaId> Owners(Ring ring)
    {
        var owners = new Dictionary<NodeAddress, ReplicaId>();
        foreach (var member in ring.Members) owners.TryAdd(Of(member), member.ReplicaId);
        foreach (var member in ring.Members) owners.TryAdd(NodeAddress.InRing(member), member.ReplicaId);
        foreach (var (address, replica) in _former)
        {
            if (ring.MemberOf(replica) is not null) owners.TryAdd(address, replica);
        }

        return owners;
    }

    /// <summary>
    /// Updates the ring with the addresses of this node and of other members that have moved. Null if this node's address is already
    /// correct. Also null if two members would share an address: the other one must have moved too, but has not announced it yet.
    /// </summary>
    public RingDocument? Corrected(RingDocument ring)
    {
        var members = ring.Members.Where(member => member.IsPresent).ToList();
        if (members.FirstOrDefault(member => member.ReplicaId == self) is not { } own || Of(own) == NodeAddress.InRing(own)) return null;
        if (members.Select(Of).Distinct().Count() < members.Count) return null;
        ImmutableArray<RingEdit> edits =
        [
            .. members.Where(member => Of(member) != NodeAddress.InRing(member))
                .Select(member => new AddressEdit(member.ReplicaId, Of(member).Host, Of(member).Port)),
        ];
        return RingChange.Apply(ring, edits);
    }
}
