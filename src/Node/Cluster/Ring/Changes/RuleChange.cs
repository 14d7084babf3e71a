using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Changes conflict resolution rules. Pure.</summary>
/// <remarks>
/// <para>A strong key starts from the state that a majority of its owners holds, but an ordinary write may be on fewer owners or on a
/// fallback node. Keys therefore become strong in steps:</para>
/// <list type="number">
/// <item><see cref="ConflictPolicy.BecomingStrong"/>: each write waits for a majority of the owners, with no sloppy quorum. This step ends
/// when all members have the ring.</item>
/// <item><see cref="ConflictPolicy.NearlyStrong"/>: the owners compare their partitions, replay hints and hand off stray copies. This step
/// ends when they have finished.</item>
/// <item><see cref="ConflictPolicy.Strong"/>.</item>
/// </list>
/// <para>Strong keys become ordinary in one step, because their replicas are ordered by ballot (<see cref="RegisterCodec"/>).</para>
/// <para>A ring that changes write semantics marks all partitions as changed, so owners reject requests made under the previous
/// ring.</para>
/// </remarks>
internal static class RuleChange
{
    /// <summary>Marks a ring with the features required by any of its policies that older releases do not support.</summary>
    public static RingDocument Marked(RingDocument ring)
    {
        if (ring.ConflictRules.Any(rule => rule.Policy == ConflictPolicy.KeepConcurrent)) ring = ring.Needing(NodeFeature.KeepConcurrent);
        return ring.ConflictRules.Any(rule => rule.Policy >= ConflictPolicy.Strong) ? ring.Needing(NodeFeature.StrongKeys) : ring;
    }

    /// <summary>Changes the rule for a prefix. Throws <see cref="RingChangeException"/> if the change is invalid.</summary>
    /// <param name="ring">The ring, with the epoch of the change.</param>
    /// <param name="edit">The change.</param>
    public static RingDocument Apply(RingDocument ring, RuleEdit edit)
    {
        var others = ring.ConflictRules.RemoveAll(rule => rule.Prefix.AsSpan().SequenceEqual(edit.Prefix.AsSpan()));
        if (edit.Policy is null && others.Length == ring.ConflictRules.Length)
            throw new RingChangeException($"There is no rule for {edit.Keys}.");
        var before = new ConflictPolicies(ring.ConflictRules).Of(edit.Prefix.AsSpan());
        var after = edit.Policy ?? new ConflictPolicies(others).Of(edit.Prefix.AsSpan());
        var isBecoming = after == ConflictPolicy.Strong && before != ConflictPolicy.Strong;
        if (before == ConflictPolicy.Strong && after != ConflictPolicy.Strong) ring = Fenced(ring);
        if (edit.Policy is null && !isBecoming) return ring with { ConflictRules = others };
        if (others.Length >= ConflictPolicies.MaximumRules)
        {
            throw new RingChangeException(
                $"The limit of {ConflictPolicies.MaximumRules} rules has been reached. Remove an unused rule, or use shorter prefixes.");
        }

        var policy = !isBecoming ? after : ConflictPolicies.IsBecoming(before) ? before : ConflictPolicy.BecomingStrong;
        return Marked(ring with { ConflictRules = others.Add(new ConflictRule(edit.Prefix, policy)) });
    }

    /// <summary>Advances keys that are becoming strong by one step. Returns null if there are none or the members are not ready.</summary>
    public static RingDocument? Next(RingDocument ring, IMoveProgress progress)
    {
        var members = ring.Members.Where(member => member.IsPresent).Select(member => member.ReplicaId).ToList();
        if (ring.Partitions.Any(partition => partition.Phase != MovePhase.None)) return null;
        var isCompared = members.TrueForAll(member => progress.HoldsOnlyItsOwn(member, ring.Epoch));
        var isKnown = members.TrueForAll(member => progress.PersistedBy(member) >= ring.Epoch);
        ImmutableArray<ConflictRule> rules =
        [
            .. ring.ConflictRules.Select(rule => rule.Policy switch
            {
                ConflictPolicy.BecomingStrong when isKnown => rule with { Policy = ConflictPolicy.NearlyStrong },
                ConflictPolicy.NearlyStrong when isCompared => rule with { Policy = ConflictPolicy.Strong },
                _ => rule,
            }),
        ];
        return rules.SequenceEqual(ring.ConflictRules) ? null : Fenced(ring with { Epoch = ring.Epoch + 1, ConflictRules = rules });
    }

    /// <summary>Marks all partitions as changed, which fences off writes made under the previous semantics.</summary>
    public static RingDocument Fenced(RingDocument ring)
    {
        if (ring.Partitions.Any(partition => partition.Phase != MovePhase.None))
        {
            throw new RingChangeException(
                "Cannot convert strong keys to ordinary keys while partition moves are in progress. "
                + "Retry when 'akkakv cluster moves' shows none.");
        }

        return ring with { Partitions = [.. ring.Partitions.Select(partition => partition with { ChangedInEpoch = ring.Epoch })] };
    }
}
