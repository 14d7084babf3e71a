using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one write: which nodes have it on disk, and whether the consistency level can still be reached.</summary>
/// <remarks>
/// A stand-in counts in the place of the owner for which it holds the write. Each place counts once, and each node fills one place, for however
/// many owners it holds the write.
/// </remarks>
internal sealed class WriteTally
{
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly QuorumRequirement _requirement;

    /// <summary>By the owners' places: whether the place may still be filled, and the node that fills it.</summary>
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

    /// <summary>The nodes that have the write on disk and count.</summary>
    public IEnumerable<ReplicaId> Durable => _durable.OfType<ReplicaId>();

    /// <summary>True once every group has enough acknowledgements.</summary>
    public bool IsEnough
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

    /// <summary>True once a group can no longer get enough acknowledgements.</summary>
    public bool IsImpossible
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

    /// <summary>The group that lacks most acknowledgements.</summary>
    public GroupCount Weakest => _requirement.Weakest(group => CountIn(group));

    /// <summary>An owner has synced the write.</summary>
    public void Acknowledged(ReplicaId owner) => Fill(owner, owner);

    /// <summary>A stand-in has synced the write with a hint for the owner.</summary>
    public void Acknowledged(ReplicaId fallback, ReplicaId owner)
    {
        if (!_durable.AsSpan().Contains(fallback)) Fill(owner, fallback);
    }

    /// <summary>An owner will not acknowledge, and no stand-in will for it.</summary>
    public void Failed(ReplicaId owner)
    {
        if (_owners.IndexOf(owner) is var place and >= 0) _isWaiting[place] = false;
    }

    private void Fill(ReplicaId owner, ReplicaId node)
    {
        if (_owners.IndexOf(owner) is not (var place and >= 0) || !_isWaiting[place]) return;
        _isWaiting[place] = false;
        _durable[place] = node;
    }

    private int CountIn(QuorumGroup group, bool orWaiting = false)
    {
        var count = 0;
        foreach (var owner in group.Owners)
        {
            if (_owners.IndexOf(owner) is var place and >= 0 && (_durable[place] is not null || (orWaiting && _isWaiting[place]))) count++;
        }

        return count;
    }
}
