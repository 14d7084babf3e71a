using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Checks every value that clients have received for a counter, set or map, from requests and responses alone.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>An addition counts at most once, and never if it was rejected.</item>
/// <item>A value has each addition that it must reflect, unless a removal or a delete may have seen that addition.</item>
/// <item>A value lacks each addition that a removal or a delete has certainly seen, if it must reflect that removal.</item>
/// <item>Of two puts of a field, the later one wins.</item>
/// <item>An addition expires if, and only if, no update has extended the TTL in time (<see cref="MergeableLifetimes"/>).</item>
/// </list>
/// <para>A removal with a context sees what the response with that context showed. One without a context may see the additions that began
/// before it ended, and certainly sees those that were acknowledged before it began, if both had a quorum. The run counts how often it
/// needs one of the documented limits of these rules.</para>
/// </remarks>
/// <param name="key">The history.</param>
/// <param name="clocks">The faults, which tell how far the clocks agree.</param>
/// <param name="cover">Counts a case.</param>
internal sealed class MergeableOracle(MergeableKey key, Faults clocks, Action<string> cover)
{
    /// <summary>How long an abandoned attempt can still run: until it is overdue, plus a delay that passes for jitter.</summary>
    private static readonly long OverdueMicroseconds = (SimNode.Overdue.RetryMilliseconds + 25) * 1_000;

    private readonly List<MergeableChange> _additions = key.Changes.FindAll(change => change is { IsAddition: true, IsRejected: false });

    private readonly MergeableLifetimes _lifetimes = new(key);

    private enum Presence
    {
        Absent,

        /// <summary>The value does not tell this addition from others.</summary>
        Unknown,
        Present,
    }

    private bool AreClocksExact => clocks is { ClockJumpEveryMilliseconds: 0, ClockLagMilliseconds: 0 };

    public void Check(MergeableView view)
    {
        var additions = _additions.FindAll(addition => addition.BeganAt < view.ReceivedAt);
        if (key.Workload == MergeableWorkload.EqualAmounts)
        {
            CheckCount(view, additions);
            return;
        }

        foreach (var addition in additions.Where(addition => PresenceOf(addition, view) == Presence.Absent))
        {
            if (IsRequired(addition, view)) throw Fault(view, $"has lost {addition}, which no removal had seen");
        }

        if (key.IsCounter) CheckDigits(view, additions);
        else CheckNames(view, additions);
    }

    private void CheckCount(MergeableView view, List<MergeableChange> additions)
    {
        var least = additions.Count(addition => IsRequired(addition, view));
        var most = additions.Count(addition => WhyAbsent(addition, view) is null);
        if (view.Number < least) throw Fault(view, $"has lost additions: at least {least} must count");
        if (view.Number > most) throw Fault(view, $"counts too many additions: at most {most} may count");
    }

    private void CheckDigits(MergeableView view, List<MergeableChange> additions)
    {
        var rest = view.Number;
        foreach (var addition in additions.Where(addition => PresenceOf(addition, view) == Presence.Present))
        {
            if (view.Number / addition.Amount % MergeableKey.Base != 1) throw Fault(view, $"counts {addition} more than once");
            if (WhyAbsent(addition, view) is { } cause) throw Fault(view, $"still has {addition} after {cause}");
            rest -= addition.Amount;
        }

        if (rest != 0) throw Fault(view, $"has 0x{rest:x}, which was rejected or never sent");
    }

    private void CheckNames(MergeableView view, List<MergeableChange> additions)
    {
        foreach (var (name, number) in view.Names)
        {
            var sameName = additions.FindAll(addition => addition.Added == name);
            var sources = sameName.FindAll(addition => number == 0 || addition.Number == number);
            if (sources.Count == 0) throw Fault(view, $"has {name}, which was rejected or never sent");
            if (sources.TrueForAll(source => WhyAbsent(source, view) is not null))
                throw Fault(view, $"still has {sources[^1]} after {WhyAbsent(sources[^1], view)}");
            if (number != 0 && sameName.Find(put => IsLater(put, sources[0]) && IsRequired(put, view)) is { } later)
                throw Fault(view, $"has {sources[0]} instead of the later {later}");
        }
    }

    private Presence PresenceOf(MergeableChange addition, MergeableView view)
    {
        if (addition.BeganAt >= view.ReceivedAt) return Presence.Absent;
        if (key.Workload == MergeableWorkload.EqualAmounts) return view.Number == 0 ? Presence.Absent : Presence.Unknown;
        if (key.IsCounter) return view.Number / addition.Amount % MergeableKey.Base == 0 ? Presence.Absent : Presence.Present;
        if (!view.Names.TryGetValue(addition.Added!, out var number)) return Presence.Absent;
        return key.Workload == MergeableWorkload.DistinctMembers || number == addition.Number ? Presence.Present : Presence.Unknown;
    }

    /// <summary>Timestamps order concurrent puts, so this takes exact clocks, and no second attempt of the earlier put.</summary>
    private bool IsLater(MergeableChange put, MergeableChange earlier) =>
        earlier.EndedAt + 1_000 < put.BeganAt
        && (key.IsAlwaysStrong ? earlier.IsAcknowledged : !earlier.MayBeRepeated && AreClocksExact);

    private bool IsRequired(MergeableChange addition, MergeableView view)
    {
        if (!view.MustReflect(addition) || !_lifetimes.IsAlive(addition, view)) return false;
        var removals = key.Changes.FindAll(change => change.Targets(addition) && change.BeganAt < view.ReceivedAt);
        if (removals.Exists(removal => MayHaveSeen(removal, addition))) return false;
        if (removals.Select(removal => WhyLateAttemptMayRemove(removal, addition)).OfType<string>().FirstOrDefault() is not { } limit)
        {
            cover(_lifetimes.MayHaveExpired(addition, view.ReceivedAt) ? "addition outlived its own TTL" : "addition required");
            return true;
        }

        cover($"limit: late removal, {limit}");
        return false;
    }

    /// <summary>What must have taken the addition out of the value; null if nothing.</summary>
    private string? WhyAbsent(MergeableChange addition, MergeableView view)
    {
        if (!_lifetimes.HasExpired(addition, view)) return RemoverOf(addition, view)?.ToString();
        cover("addition expired");
        return "its expiry";
    }

    /// <summary>A change that must have taken the addition out of the value; null if there is none.</summary>
    private MergeableChange? RemoverOf(MergeableChange addition, MergeableView view)
    {
        var removals = key.Changes.FindAll(change => change.Targets(addition) && view.MustReflect(change) && HasSeen(change, addition));

        // Until the replicas have met, a value can hold another attempt of the addition without the one that the removal has seen.
        if (addition.MayBeRepeated && !view.IsComplete && !key.IsAlwaysStrong) return null;
        var remover = removals.Find(removal => WhyAdditionMayStay(removal, addition) is null);
        if (remover is null && removals.Count > 0) cover($"limit: {WhyAdditionMayStay(removals[0], addition)}");
        return remover;
    }

    /// <summary>The limit under which an addition may outlive a removal that should have seen it; null if none applies.</summary>
    private string? WhyAdditionMayStay(MergeableChange removal, MergeableChange addition)
    {
        if (key.IsAlwaysStrong) return null;
        var takesSecondDot = removal.Request is Delete && key.Policy != ConflictPolicy.KeepConcurrent;
        if (removal is { Context: null, IsUndisturbed: false } && !takesSecondDot) return "the removal's read may have missed the addition";
        if (removal is { Request: Delete, Context: { } old } && key.PrunedAt.Exists(time => time > old.BeganAt))
            return "the delete's context predates a pruning";

        if (removal is { Request: MergeableUpdate, Context: null, MayBeRepeated: true } && !AreClocksExact)
            return "a wrong clock may have put the addition after the first attempt of the removal";

        // A tombstone keeps only the history that its own replica has.
        if (!key.DeletedAheadAt.Exists(time => time > addition.BeganAt)) return null;
        if (removal is { Request: MergeableUpdate, Context: not null } && key.Changes.Exists(change => MayHaveDeleted(change, removal)))
            return "a delete may have dropped a pending removal";
        var deletes = key.Changes.Where(change => change.Request is Delete && change.Targets(addition) && MayHaveSeen(change, addition));
        var hasSeenMark = addition.IsMarked
            && (removal.Context is null || (removal.Request is not Delete && removal.Context.MustReflect(addition)));
        return addition.MayBeRepeated && !hasSeenMark && deletes.Any() ? "another attempt may have outlived a delete" : null;
    }

    private bool MayHaveSeen(MergeableChange removal, MergeableChange addition)
    {
        if (IsBlind(removal)) return addition.BeganAt < removal.EndedAt;

        // A context also covers the additions that had expired on the replicas that it comes from.
        var context = removal.Context!;
        return PresenceOf(addition, context) != Presence.Absent || _lifetimes.MayHaveExpired(addition, context.ReceivedAt);
    }

    private bool MayHaveDeleted(MergeableChange change, MergeableChange removal) => change is { Request: Delete, IsRejected: false }
        && removal.BeganAt < (IsBlind(change) ? change.EndedAt : change.Context!.ReceivedAt)
        && change.BeganAt < removal.SettledAt;

    private bool HasSeen(MergeableChange removal, MergeableChange addition) => removal.Context is { } context
        ? PresenceOf(addition, context) == Presence.Present || context.MustReflect(addition)
        : removal.HasQuorum && addition is { HasQuorum: true, IsAcknowledged: true } && addition.EndedAt < removal.BeganAt;

    /// <summary>Under last-write-wins, a delete replaces whatever the key holds, even if it has a context.</summary>
    private bool IsBlind(MergeableChange removal) =>
        removal.Context is null || (removal.Request is Delete && key.Policy == ConflictPolicy.LastWriteWins);

    /// <summary>The limits of all writes without a context, as in the <see cref="ClientOracle"/>; null if none applies.</summary>
    private string? WhyLateAttemptMayRemove(MergeableChange removal, MergeableChange addition)
    {
        if (!IsBlind(removal) || !removal.MayBeRepeated || (removal.HasQuorum && addition.HasQuorum)) return null;
        if (removal.WasAbandoned) return "the client abandoned an attempt";
        if (clocks.ClockJumpEveryMilliseconds > 0) return "clocks jump";
        return addition.BeganAt - removal.EndedAt < OverdueMicroseconds ? "the attempt was not overdue yet" : null;
    }

    private SimulationFault Fault(MergeableView view, string what) => new($"{key} {what}. It returned {view}.");
}
