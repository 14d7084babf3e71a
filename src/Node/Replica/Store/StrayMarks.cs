using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Evidence that a member may hold records of a partition that it does not own.</summary>
/// <param name="Holder">The member.</param>
/// <param name="PurgeNumber">The highest purge number under which it may have received them from this node.</param>
internal readonly record struct StrayMark(ReplicaId Holder, ulong PurgeNumber);

/// <summary>One node's stray marks for a partition, which tell a purge which other members it must contact. Immutable.</summary>
/// <remarks>
/// <para>Invariant: a mark is durable before a record goes to a member that is not an owner, and before a ring that ends an ownership
/// (<see cref="FormerOwners"/>). Every copy of a version can therefore be reached over marks, from an owner or from the node that assigned
/// its dot.</para>
/// <para>A purge that finds the holder empty clears the marks with lower purge numbers. The holder rejects whatever is still in flight
/// under those numbers, and a record that is sent later renews the mark.</para>
/// <para>A member that leaves the ring takes its marks along, and so begins a new <em>term</em>. A <see cref="HoldingsSurvey"/> restores
/// the invariant.</para>
/// </remarks>
/// <param name="Holders">The marks, in ascending order of their holders.</param>
/// <param name="SurveyedTerm">The latest term in which the invariant is known to have held for the partition; 0 for none.</param>
internal sealed record StrayMarks(ImmutableArray<StrayMark> Holders, uint SurveyedTerm)
{
    public static StrayMarks None { get; } = new([], 0);

    /// <summary>True if the holder has a mark that covers the records read under a purge number.</summary>
    public bool Covers(ReplicaId holder, ulong purgeNumber)
    {
        foreach (var mark in Holders)
        {
            if (mark.Holder == holder) return mark.PurgeNumber >= purgeNumber;
        }

        return false;
    }

    public StrayMarks With(StrayMark added)
    {
        if (Covers(added.Holder, added.PurgeNumber)) return this;
        var others = Holders.Where(mark => mark.Holder != added.Holder);
        return this with { Holders = [.. others.Append(added).OrderBy(mark => mark.Holder.Value)] };
    }

    /// <summary>The marks that remain after a purge has found these members empty.</summary>
    public StrayMarks Without(ImmutableArray<ReplicaId> cleared, ulong purgeNumber) =>
        this with { Holders = Holders.RemoveAll(mark => mark.PurgeNumber < purgeNumber && cleared.Contains(mark.Holder)) };

    public StrayMarks SurveyedIn(uint term) => term > SurveyedTerm ? this with { SurveyedTerm = term } : this;

    /// <summary>The marks of a partition that consists of two token ranges.</summary>
    public StrayMarks Merge(StrayMarks other)
    {
        var union = other.Holders.Aggregate(this, (merged, mark) => merged.With(mark));
        return union with { SurveyedTerm = Math.Min(SurveyedTerm, other.SurveyedTerm) };
    }

    public bool Equals(StrayMarks? other) =>
        other is not null && SurveyedTerm == other.SurveyedTerm && Holders.AsSpan().SequenceEqual(other.Holders.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Holders.Length, SurveyedTerm);
}
