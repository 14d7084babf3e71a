using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one write: which nodes have synced it, and whether the consistency level can still be reached.</summary>
/// <remarks>
/// Each owner has a slot, which the owner or a fallback node fills. A node fills at most one slot, even if it holds hints for several
/// owners. A group is a set of owners with its own quorum: one per data center, and one each for the old and new owners during a move.
/// </remarks>
internal sealed class WriteTally
{
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly QuorumRequirement _requirement;

    /// <summary>Per slot: whether it can still be filled, and the node that filled it.</summary>
    private readonly bool[] _isWaiting;
    private readonly ReplicaId?[] _durable;

    public WriteTally(ImmutableArray<ReplicaId> owners, QuorumRequirement requirement)
    {
        _owners = owners;
        _requirement = requirement;
        _durable = new ReplicaId?[owners.Length];
        _isWaiting = new bool[owners.Length];
        Array.Fill(_isWaiting, true);
    }

    public IEnumerable<ReplicaId> Durable => _durable.OfType<ReplicaId>();

    /// <summary>True once every group has its quorum.</summary>
    public bool HasQuorum
    {
        get
        {
            foreach (var group in _requirement.Groups)
            {
                if (CountIn(group) < group.Required) return false;
            }

            return true;
        }
    }

    /// <summary>True once some group can no longer reach its quorum.</summary>
    public bool CannotReachQuorum
    {
        get
        {
            foreach (var group in _requirement.Groups)
            {
                if (CountIn(group, orWaiting: true) < group.Required) return true;
            }

            return false;
        }
    }

    /// <summary>The group that is furthest from its quorum.</summary>
    public GroupCount Weakest => _requirement.Weakest(group => CountIn(group));

    /// <summary>An owner has synced the write.</summary>
    public void Acknowledged(ReplicaId owner) => Fill(owner, owner);

    /// <summary>A fallback node has synced the write with a hint for the owner.</summary>
    public void Acknowledged(ReplicaId fallback, ReplicaId owner)
    {
        if (!_durable.AsSpan().Contains(fallback)) Fill(owner, fallback);
    }

    /// <summary>Neither the owner nor a fallback node will fill the slot.</summary>
    public void Failed(ReplicaId owner)
    {
        if (_owners.IndexOf(owner) is var slot and >= 0) _isWaiting[slot] = false;
    }

    private void Fill(ReplicaId owner, ReplicaId node)
    {
        if (_owners.IndexOf(owner) is not (var slot and >= 0) || !_isWaiting[slot]) return;
        _isWaiting[slot] = false;
        _durable[slot] = node;
    }

    private int CountIn(QuorumGroup group, bool orWaiting = false)
    {
        var count = 0;
        foreach (var owner in group.Owners)
        {
            if (_owners.IndexOf(owner) is var slot and >= 0 && (_durable[slot] is not null || (orWaiting && _isWaiting[slot]))) count++;
        }

        return count;
    }
}
