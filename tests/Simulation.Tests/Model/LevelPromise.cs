using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// What a consistency level guarantees about the responding nodes, independent of the product's quorum counting: a minimum number from each
/// set of owners that the level names, and from their union. Owners are identified by position in the preference list, so a guarantee
/// survives a partition move.
/// </summary>
internal sealed record LevelPromise(string Text, ImmutableArray<(ImmutableHashSet<int> Owners, int Least)> Sets)
{
    /// <summary>Returns the guarantee of a consistency level.</summary>
    /// <param name="level">The quorum requirement for one partition.</param>
    /// <param name="owners">That partition's owners.</param>
    public static LevelPromise Of(QuorumRequirement level, ImmutableArray<ReplicaId> owners)
    {
        var sets = level.Groups.Select(group => (Owners: group.Owners.Select(owner => owners.IndexOf(owner)).ToImmutableHashSet(), Least: group.Required)).ToList();
        if (sets.Count > 1) sets.Add((sets.SelectMany(set => set.Owners).ToImmutableHashSet(), sets.Sum(set => set.Least)));
        return new LevelPromise(string.Join(';', sets.Select(set => $"{set.Least} of {string.Join(' ', set.Owners.Order())}")), [.. sets]);
    }

    /// <summary>True if any two quorums that satisfy the two levels must intersect.</summary>
    public bool Meets(LevelPromise other) => Sets.Any(one => other.Sets.Any(two => one.Least + two.Least > one.Owners.Union(two.Owners).Count));

    public bool Equals(LevelPromise? other) => other is not null && Text == other.Text;

    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);
}
