using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one write: which nodes have synced it, and whether the consistency level can still be reached.</summary>
/// <remarks>
/// Each owner has a slot, which the owner or a fallback node fills. A node fills at most one slot, even if it holds hints for several
/// owners. A group is a set of owners with its own quorum: one per data center, and one each for the old and new owners during a move.
/// </remarks>
internal sealed class WriteTally
{
    private readonly GroupMasks _groups = new();
    private ImmutableArray<ReplicaId> _owners;

    /// <summary>The slots that can still be filled.</summary>
    private ulong _waiting;
    private ulong _filled;

    /// <summary>The slots that fallback nodes have filled; usually null.</summary>
    private List<(ReplicaId Node, int Slot)>? _fallbacks;

    public IEnumerable<ReplicaId> Durable => Enumerable.Range(0, _owners.Length).Where(slot => (_filled & 1UL << slot) != 0).Select(
        slot => _fallbacks?.FindIndex(fallback => fallback.Slot == slot) is >= 0 and var index ? _fallbacks[index].Node : _owners[slot]);

    /// <summary>True once every group has its quorum.</summary>
    public bool HasQuorum => _groups.IsMetBy(_filled);

    /// <summary>True once some group can no longer reach its quorum.</summary>
    public bool CannotReachQuorum => !_groups.IsMetBy(_filled | _waiting);

    /// <summary>The number of nodes that have synced the write.</summary>
    public int Copies => BitOperations.PopCount(_filled);

    /// <summary>True while a slot can still be filled.</summary>
    public bool IsWaiting => _waiting != 0;

    /// <summary>The group that is furthest from its quorum.</summary>
    public GroupCount Weakest => _groups.Weakest(group => _groups.CountIn(group, _filled));

    /// <summary>Starts the tally of a new write.</summary>
    public WriteTally Reset(ImmutableArray<ReplicaId> owners, QuorumRequirement requirement)
    {
        _groups.Reset(owners.AsSpan(), requirement);
        (_owners, _waiting, _filled, _fallbacks) = (owners, GroupMasks.First(owners.Length), 0, null);
        return this;
    }

    /// <summary>True if these slots would form a quorum.</summary>
    public bool IsQuorum(ulong slots) => _groups.IsMetBy(slots);

    /// <summary>An owner has synced the write.</summary>
    public void Acknowledged(ReplicaId owner) => _filled |= StopWaiting(owner);

    /// <summary>A fallback node has synced the write with a hint for the owner.</summary>
    public void Acknowledged(ReplicaId fallback, ReplicaId owner)
    {
        if (Durable.Contains(fallback) || StopWaiting(owner) is not (var slot and not 0)) return;
        _filled |= slot;
        (_fallbacks ??= []).Add((fallback, _owners.IndexOf(owner)));
    }

    /// <summary>Neither the owner nor a fallback node will fill the slot.</summary>
    public void Failed(ReplicaId owner) => StopWaiting(owner);

    /// <summary>Returns the bit of the owner's slot if it could still be filled; otherwise 0.</summary>
    private ulong StopWaiting(ReplicaId owner)
    {
        var bit = GroupMasks.SlotOf(_owners.AsSpan(), owner) is var slot and >= 0 ? _waiting & 1UL << slot : 0;
        _waiting &= ~bit;
        return bit;
    }
}
