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
/// <para>Both steps need every member, though not all at once. A member that seems down may only be cut off, and can then acknowledge
/// writes with W=1 for any key, as its own fallback node. The steps do not wait for moves. The owners of a partition that changes compare
/// it again, and each step restarts the transfers, so that the new owners get what the comparisons have spread.</para>
/// <para>Strong keys become ordinary in one step, because their replicas are ordered by ballot (<see cref="RegisterCodec"/>). But an
/// ordinary key ignores intents, so in a ring with transactions, the new rules are first deferred (<see cref="DeferredRules"/>). Once all
/// members reject new transactions on those keys, the running ones are finished (<see cref="DecisionSweeper"/>).</para>
/// <para>A ring that changes write semantics marks all partitions as changed, so owners reject requests made under the previous
/// ring.</para>
/// </remarks>
internal static class RuleChange
{
    /// <summary>Marks a ring with <see cref="NodeFeature.StrongKeys"/> if it has a strong rule.</summary>
    public static RingDocument Marked(RingDocument ring) =>
        ring.ConflictRules.Any(rule => rule.Policy >= ConflictPolicy.Strong) ? ring.Needing(NodeFeature.StrongKeys) : ring;

    /// <summary>Marks a ring with <see cref="NodeFeature.Transactions"/>. Returns null if it already has the mark.</summary>
    public static RingDocument? RequireTransactions(RingDocument ring) =>
        ring.Features.Contains(NodeFeature.Transactions) ? null : ring.Needing(NodeFeature.Transactions) with { Epoch = ring.Epoch + 1 };

    /// <summary>Changes the rule for a prefix. Throws <see cref="RingChangeException"/> if the change is invalid.</summary>
    /// <param name="ring">The ring, with the epoch of the change.</param>
    /// <param name="edit">The change.</param>
    public static RingDocument Apply(RingDocument ring, RuleEdit edit)
    {
        var rules = Edited(ring, edit);
        if (SkipsConversion(ring, rules))
            throw new RingChangeException("An earlier rule change is waiting for transactions. Retry when it is in effect.");
        if (!Changes(ring, rules).Any(change => change.Before == ConflictPolicy.Strong)) return WithRules(ring, rules);
        return ring.Features.Contains(NodeFeature.Transactions)
            ? Fenced(ring) with { DeferredRules = new DeferredRules(rules) }
            : WithRules(Fenced(ring), rules);
    }

    /// <summary>The prefixes whose rules are committed but not yet in effect.</summary>
    public static IEnumerable<ImmutableArray<byte>> PendingPrefixes(RingDocument ring) =>
        ring.ConflictRules.Where(rule => ConflictPolicies.IsBecoming(rule.Policy)).Select(rule => rule.Prefix)
            .Concat(ring.DeferredRules is { } next ? Changes(ring, next.Rules).Select(change => change.Prefix) : []);

    /// <summary>Puts deferred rules into effect. Returns null if they have changed, or if partitions are moving.</summary>
    /// <param name="ring">The current ring.</param>
    /// <param name="knownInEpoch">The <see cref="DeferredRules.KnownInEpoch"/> after which all decision keys were retired.</param>
    public static RingDocument? Drained(RingDocument ring, long knownInEpoch) =>
        ring.DeferredRules?.KnownInEpoch == knownInEpoch && ring.Partitions.All(partition => partition.Phase == MovePhase.None)
            ? WithRules(Fenced(ring with { Epoch = ring.Epoch + 1 }), ring.DeferredRules.Rules)
            : null;

    /// <summary>Advances a pending rule change by one step. Returns null if there is none or the members are not ready.</summary>
    public static RingDocument? Next(RingDocument ring, IMoveProgress progress)
    {
        if (!PendingPrefixes(ring).Any() || IsBlockedByMoves(ring)) return null;
        var since = ring.DeferredRules is null ? progress.RulesSince(ring) : ring.Epoch;
        var isKnown = ring.Members.All(member => !member.IsPresent || progress.PersistedBy(member.ReplicaId) >= since);
        if (ring.DeferredRules is { } deferred)
        {
            var epoch = ring.Epoch + 1;
            return isKnown && deferred.KnownInEpoch == 0 ? ring with { Epoch = epoch, DeferredRules = new(deferred.Rules, epoch) } : null;
        }

        var isCompared = HaveAllCompared(ring, since, progress);
        ImmutableArray<ConflictRule> rules =
        [
            .. ring.ConflictRules.Select(rule => rule.Policy switch
            {
                ConflictPolicy.BecomingStrong when isKnown => rule with { Policy = ConflictPolicy.NearlyStrong },
                ConflictPolicy.NearlyStrong when isCompared => rule with { Policy = ConflictPolicy.Strong },
                _ => rule,
            }),
        ];
        return rules.SequenceEqual(ring.ConflictRules) ? null : AllChanged(ring with { Epoch = ring.Epoch + 1, ConflictRules = rules });
    }

    /// <summary>
    /// True if the reports that count toward the pending rules of one ring still count in another. They do not if an owner has left without
    /// a successor, because it may hold a write that it has yet to hand off.
    /// </summary>
    public static bool KeepsReports(RingDocument before, RingDocument after) =>
        after.Epoch == before.Epoch + 1
        && !Changes(before, after.ConflictRules).Any()
        && after.Partitions.Length == before.Partitions.Length
        && after.Partitions.Zip(before.Partitions).All(pair => pair.First.Owners.Length >= pair.Second.Owners.Length);

    /// <summary>What the pending rules are waiting for; null if there are none, or if they only need time.</summary>
    public static string? WhyPending(RingDocument ring, Func<ReplicaId, bool> isReachable)
    {
        if (!PendingPrefixes(ring).Any()) return null;
        var down = ring.Members.Where(member => member.IsPresent && !isReachable(member.ReplicaId)).Select(member => member.Name).ToList();
        if (down.Count > 0)
        {
            return $"The rules are waiting for {Phrases.List(down)}. A node that is down may hold the only copy of a write to any key, or "
                + "may still serve the old rules. Start it, or run 'akkakv cluster remove' if it is lost.";
        }

        return IsBlockedByMoves(ring) ? "The rules are waiting for partitions to move. Run 'akkakv cluster moves' to check." : null;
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

        return AllChanged(ring);
    }

    private static RingDocument AllChanged(RingDocument ring) =>
        ring with { Partitions = [.. ring.Partitions.Select(partition => partition with { ChangedInEpoch = ring.Epoch })] };

    /// <summary>True if each member has reported since an epoch, and since the latest change of the partitions that it holds.</summary>
    private static bool HaveAllCompared(RingDocument ring, long since, IMoveProgress progress)
    {
        var epochs = Enumerable.Repeat(since, ring.Members.Length).ToArray();
        foreach (var partition in ring.Partitions)
        {
            foreach (var holder in partition.Holders) epochs[holder] = Math.Max(epochs[holder], partition.ChangedInEpoch);
        }

        return ring.Members.Index().Where(member => member.Item.IsPresent)
            .All(member => progress.HasHeldOnlyItsOwn(member.Item.ReplicaId, epochs[member.Index]));
    }

    /// <summary>Deferred rules wait for all moves. Others wait only for partitions whose comparisons could miss a write.</summary>
    private static bool IsBlockedByMoves(RingDocument ring)
    {
        var moving = ring.Partitions.Where(partition => partition.Phase != MovePhase.None);
        if (ring.DeferredRules is not null) return moving.Any();
        return moving.Any(partition => HasLostOwners(partition) || HasUnreadOwners(partition));

        bool HasLostOwners(Partition partition) =>
            !partition.Survivors.IsEmpty || !HasMajority(partition.Owners) || !HasMajority(partition.Next);

        // An owner that leaves without a successor takes no part in the comparisons, and hands off its records only after the move.
        bool HasUnreadOwners(Partition partition) => partition.Phase == MovePhase.Moved && partition.Next.Length < partition.Owners.Length;

        bool HasMajority(ImmutableArray<int> owners) => 2 * owners.Count(index => ring.Members[index].IsPresent) > owners.Length;
    }

    private static RingDocument WithRules(RingDocument ring, ImmutableArray<ConflictRule> rules) =>
        Marked(ring with { ConflictRules = rules, DeferredRules = null });

    /// <summary>The prefixes to which other rules would give another policy, possibly with duplicates.</summary>
    private static IEnumerable<(ImmutableArray<byte> Prefix, ConflictPolicy Before)> Changes(
        RingDocument ring, ImmutableArray<ConflictRule> rules)
    {
        var (before, after) = (new ConflictPolicies(ring.ConflictRules), new ConflictPolicies(rules));
        return ring.ConflictRules.Concat(rules).Select(rule => (rule.Prefix, Before: before.Of(rule.Prefix.AsSpan())))
            .Where(rule => rule.Before != after.Of(rule.Prefix.AsSpan()));
    }

    /// <summary>A deferred removal of a rule, followed by a strong rule for a shorter prefix, would skip the steps for its keys.</summary>
    private static bool SkipsConversion(RingDocument ring, ImmutableArray<ConflictRule> rules)
    {
        var after = new ConflictPolicies(rules);
        return ring.DeferredRules is not null && Changes(ring, rules).Any(change => after.IsStrong(change.Prefix.AsSpan()));
    }

    /// <summary>Applies an edit to the latest committed rules, which may be deferred.</summary>
    private static ImmutableArray<ConflictRule> Edited(RingDocument ring, RuleEdit edit)
    {
        var rules = ring.DeferredRules?.Rules ?? ring.ConflictRules;
        var others = rules.RemoveAll(rule => rule.Prefix.AsSpan().SequenceEqual(edit.Prefix.AsSpan()));
        if (edit.Policy is null && others.Length == rules.Length) throw new RingChangeException($"There is no rule for {edit.Keys}.");
        var before = new ConflictPolicies(ring.ConflictRules).Of(edit.Prefix.AsSpan());
        var after = edit.Policy ?? new ConflictPolicies(others).Of(edit.Prefix.AsSpan());
        var isBecoming = after == ConflictPolicy.Strong && before != ConflictPolicy.Strong;
        if (edit.Policy is null && !isBecoming) return others;
        if (others.Length >= ConflictPolicies.MaximumRules)
        {
            throw new RingChangeException(
                $"The limit of {ConflictPolicies.MaximumRules} rules has been reached. Remove an unused rule, or use shorter prefixes.");
        }

        var policy = !isBecoming ? after : ConflictPolicies.IsBecoming(before) ? before : ConflictPolicy.BecomingStrong;
        return others.Add(new ConflictRule(edit.Prefix, policy));
    }
}
