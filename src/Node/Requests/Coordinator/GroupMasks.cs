using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The groups of a <see cref="QuorumRequirement"/> as bit masks, with one bit for each slot of an owner list.</summary>
internal sealed class GroupMasks
{
    private ulong[] _masks = new ulong[1];

    public QuorumRequirement Requirement { get; private set; } = null!;

    /// <summary>The number of groups.</summary>
    public int Count => Requirement.Groups.Length;

    /// <summary>The slots of a group's owners.</summary>
    public ulong this[int group] => _masks[group];

    /// <summary>The mask of the first <paramref name="count"/> slots.</summary>
    public static ulong First(int count) => count == 64 ? ulong.MaxValue : (1UL << count) - 1;

    /// <summary>The slot of a replica in an owner list; -1 if it is not an owner.</summary>
    public static int SlotOf(ReadOnlySpan<ReplicaId> owners, ReplicaId replica)
    {
        var slot = owners.Length - 1;
        while (slot >= 0 && owners[slot].Value != replica.Value) slot--;
        return slot;
    }

    public void Reset(ReadOnlySpan<ReplicaId> owners, QuorumRequirement requirement)
    {
        Invariant.Assert(owners.Length <= 64);
        Requirement = requirement;
        if (_masks.Length < Count) _masks = new ulong[Count];
        for (var group = 0; group < Count; group++)
        {
            _masks[group] = 0;
            foreach (var owner in requirement.Groups[group].Owners)
            {
                if (SlotOf(owners, owner) is var slot and >= 0) _masks[group] |= 1UL << slot;
            }
        }
    }

    /// <summary>How many of these slots belong to a group.</summary>
    public int CountIn(int group, ulong slots) => BitOperations.PopCount(_masks[group] & slots);

    /// <summary>True if these slots include the quorum of every group.</summary>
    public bool IsMetBy(ulong slots)
    {
        for (var group = 0; group < Count; group++)
        {
            if (CountIn(group, slots) < Requirement.Groups[group].Required) return false;
        }

        return true;
    }

    /// <summary>The group that is furthest from its quorum, given a function that counts a group's responses by its index.</summary>
    public GroupCount Weakest(Func<int, int> count) => Requirement.Weakest(group => count(Requirement.Groups.IndexOf(group)));
}
