using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides the cluster size from each <see cref="ScalingSignal"/>. The caller supplies the load and the time.</summary>
/// <remarks>
/// <para>The cluster grows if any signal is above its high threshold, or will be by the time a new node has its data. Load that more nodes
/// would not share does not count. It shrinks by one node in each zone if every signal is known and would stay below its low threshold
/// without them. The settings keep the two thresholds far enough apart to prevent flapping.</para>
/// <para>Invariants: no decision is made while a change is in progress. While a member's load is unknown, the size changes only if every
/// partition has its quorums, and none of that member's local co-owners leaves. A threshold must be crossed continuously for
/// <c>grow-after</c> or <c>shrink-after</c>. Every change is followed by <c>cool-down</c>. Below the minimum size, or if a replacement
/// needs a spare, the cluster grows immediately unless a change is in progress.</para>
/// </remarks>
/// <param name="settings">Thresholds, limits and durations.</param>
internal sealed class Autoscaler(AutoscaleSettings settings)
{
    /// <summary>A move can take longer than estimated, and the trend lags behind a load that is accelerating.</summary>
    private const double MoveTimeMargin = 1.5;

    /// <summary>A new member is asked for its load at the next check, and its report can arrive after that check's decision.</summary>
    private const int ChecksBeforeFirstReport = 3;

    /// <summary>The time allowed for the provider to start a node.</summary>
    public static readonly TimeSpan StartTime = TimeSpan.FromMinutes(2);

    private readonly SignalTracker[] _trackers = [.. ScalingSignal.Of(settings).Select(signal => new SignalTracker(signal))];
    private long? _settledAt;
    private long? _highSince;
    private long? _lowSince;
    private long? _silentSince;

    public void RestartCooldown(long now)
    {
        _settledAt = now;
        (_highSince, _lowSince) = (null, null);
    }

    /// <summary>Notes that the load is not being observed. The cooldown continues.</summary>
    public void Pause(long now)
    {
        _settledAt ??= now;
        (_highSince, _lowSince) = (null, null);
    }

    /// <summary>Decides how many members there should be.</summary>
    /// <param name="load">The cluster's load.</param>
    /// <param name="now">Milliseconds of a monotonic clock.</param>
    public ScaleDecision Decide(ClusterLoad load, long now)
    {
        _settledAt ??= now;
        _silentSince = load.Missing.IsEmpty ? null : _silentSince ?? now;
        if (load.Change is { } change)
        {
            // The load is not recorded either, because a move inflates both utilization and disk usage.
            RestartCooldown(now);

            // Moves to a new node that has died never finish. Once its spare is started, it is no longer the last node.
            if (RequestSpare(load) is { SpareFor: { } down } replacement && load.LastNodes.Contains(down)) return replacement;
            return now - _silentSince >= ChecksBeforeFirstReport * settings.Interval.TotalMilliseconds
                ? Stay(load, ScaleVerdict.MissingReports, $"{change}, but there is {MissingReports(load)}")
                : Stay(load, ScaleVerdict.Changing, change);
        }

        var (least, most) = LimitsOf(load);
        if (load.Nodes < least)
        {
            return new ScaleDecision(
                ScaleVerdict.Grow, Math.Min(load.BalancedSize(least), most),
                Text($"the node count ({load.Nodes}) is below the minimum of {least}"));
        }

        if (RequestSpare(load) is { } growth) return growth;

        if (!load.Missing.IsEmpty && !load.HasQuorums)
        {
            Pause(now);
            return Stay(load, ScaleVerdict.MissingReports, MissingReports(load));
        }

        Invariant.Assert(load.Reports.Length + load.Missing.Length == load.Nodes);
        var serving = load with { Nodes = load.Reports.Length };
        var hotShare = serving.HottestKeyShare();
        ImmutableArray<SignalForecast> signals = [.. _trackers.Select(tracker => tracker.Observe(serving, hotShare, LeadTime(load), now))];
        var excess = signals.Where(each => each.Expected > each.Signal.High).MaxBy(each => each.NodesNeeded(serving.Nodes));
        var spare = excess is null ? ReasonToShrink(load, signals) : null;
        _highSince = excess is null ? null : _highSince ?? now;
        _lowSince = spare is null ? null : _lowSince ?? now;
        return Conclude() with { Signals = signals };

        ScaleDecision Conclude()
        {
            if (excess is not null) return Grow(load, excess, now);
            // A restart delays only the step itself. Otherwise a rolling restart would keep resetting shrink-after.
            if (spare is not null && (load.Missing.IsEmpty || load.CanShrinkWithoutMissing)) return Shrink(load, spare, now);
            if (!load.Missing.IsEmpty) return Stay(load, ScaleVerdict.MissingReports, MissingReports(load));
            return BalanceZones(load, now) ?? ExplainNoChange(load, signals, hotShare);
        }
    }

    private NodeLimits LimitsOf(ClusterLoad load) => settings.LimitsOr(load.Limits);

    /// <summary>Adds a node if a replacement lacks one. The member that is down does not count toward the maximum.</summary>
    private ScaleDecision? RequestSpare(ClusterLoad load) =>
        load.Nodes <= LimitsOf(load).Most
        && load.Missing.FirstOrDefault(name => load.Reports.Any(report => report.NeedsSpareFor == name)) is { } down
            ? new(ScaleVerdict.Grow, load.Nodes + 1, $"{down} has stayed down, and must be replaced by a new node") { SpareFor = down }
            : null;

    /// <summary>The nodes of a smaller zone have more load and data than the averages show.</summary>
    private ScaleDecision? BalanceZones(ClusterLoad load, long now)
    {
        var nodes = load.BalancedSize(load.Nodes);
        return nodes > load.Nodes && nodes <= LimitsOf(load).Most ? Resize(load, nodes, "the zones differ in size", null, now) : null;
    }

    /// <summary>The time from crossing a threshold until a new node has its data.</summary>
    private TimeSpan LeadTime(ClusterLoad load) => settings.GrowAfter + StartTime + (MoveTimeMargin * load.MoveTime);

    private ScaleDecision Grow(ClusterLoad load, SignalForecast excess, long now)
    {
        var (signal, minutes) = (excess.Signal, LeadTime(load).TotalMinutes);
        var reason = excess.Current > signal.High
            ? Above(signal, excess.Current)
            : $"{signal.Description} is {signal.Format(excess.Current)} and is expected to exceed {signal.Format(signal.High)} "
                + Text($"within the {minutes:0} minutes that adding a node can take");
        // At most double the cluster in one step, because a burst is usually over by the time the new nodes are ready.
        var serving = load.Reports.Length;
        var added = Math.Min(excess.NodesNeeded(serving) - serving, load.Nodes);
        var most = LimitsOf(load).Most;
        var nodes = Math.Min(load.BalancedSize(load.Nodes + added), most);
        // Enforcing the maximum now would overload the other nodes, and undo an operator's emergency scale-up.
        if (load.Nodes > most)
            return Stay(load, ScaleVerdict.AtMaximum, Text($"{reason}, so all {load.Nodes} nodes stay although the maximum is {most}"));
        if (nodes <= load.Nodes) return Stay(load, ScaleVerdict.AtMaximum, Text($"{reason}, but the maximum is {most} nodes"));
        return now - _highSince < settings.GrowAfter.TotalMilliseconds
            ? Stay(load, ScaleVerdict.High, Text($"{reason}, but for less than {settings.GrowAfter}"))
            : Resize(load, nodes, reason, settings.GrowAfter, now);
    }

    private ScaleDecision Shrink(ClusterLoad load, string reason, long now)
    {
        // Removing a node and adding it again takes two moves. A quiet period that is shorter than that does not justify them.
        var twoMoves = TimeSpan.FromSeconds(Math.Round(2 * load.MoveTime.TotalSeconds));
        var delay = twoMoves > settings.ShrinkAfter ? twoMoves : settings.ShrinkAfter;
        return now - _lowSince < delay.TotalMilliseconds
            ? Stay(load, ScaleVerdict.Low, Text($"{reason}, but for less than {delay}"))
            : Resize(load, load.NextSmallerSize!.Value, reason, delay, now);
    }

    private ScaleDecision Resize(ClusterLoad load, int nodes, string reason, TimeSpan? sustained, long now)
    {
        if (now - _settledAt < settings.CoolDown.TotalMilliseconds)
            return Stay(load, ScaleVerdict.Cooldown, Text($"{reason}, but the cooldown of {settings.CoolDown} has not elapsed"));
        var cause = sustained is null ? reason : Text($"{reason}, sustained for {sustained}");
        return new ScaleDecision(
            nodes > load.Nodes ? ScaleVerdict.Grow : ScaleVerdict.Shrink, nodes,
            Text($"{cause}: scaling from {load.Nodes} to {nodes} nodes"));
    }

    /// <summary>Why the cluster can shrink, if every signal allows it; otherwise null.</summary>
    private string? ReasonToShrink(ClusterLoad load, ImmutableArray<SignalForecast> signals)
    {
        var (least, most) = LimitsOf(load);
        if (load.NextSmallerSize is not { } left || left < Math.Max(least, load.Replicas)) return null;
        if (load.Nodes > most) return Text($"the node count ({load.Nodes}) is above the maximum of {most}");
        var serving = load.Reports.Length;
        var remaining = left - load.Missing.Length;
        return !signals.IsEmpty && signals.All(each => each.AfterShrinking(serving, remaining) is { } value && value <= each.Signal.Low)
            ? Text($"the load is low enough for {left} nodes")
            : null;
    }

    private static ScaleDecision ExplainNoChange(ClusterLoad load, ImmutableArray<SignalForecast> signals, double hotShare)
    {
        if (signals.FirstOrDefault(each => each.Reading.Demand > each.Signal.High) is { } hot)
        {
            return Stay(
                load, ScaleVerdict.HotKey,
                Above(hot.Signal, hot.Reading.Demand)
                + Text($", but more nodes would not help, because one key receives {hotShare:0%} of the requests (see 'akkakv top')"));
        }

        if (signals.FirstOrDefault(each => each.Reading.Value > each.Signal.High) is { Reading.Value: { } value } busy)
            return Stay(load, ScaleVerdict.Steady, $"{Above(busy.Signal, value)}, but there are too few requests to be the cause");
        return signals.FirstOrDefault(each => each.Reading.Value is null) is { } unknown
            ? Stay(load, ScaleVerdict.Steady, $"no node is removed while {unknown.Signal.Description} is unknown for some members")
            : Stay(load, ScaleVerdict.Steady, "the load is within the thresholds");
    }

    private static string MissingReports(ClusterLoad load) => $"no load report from {string.Join(", ", load.Missing)}";

    private static string Above(ScalingSignal signal, double value) =>
        $"{signal.Description} ({signal.Format(value)}) is above {signal.Format(signal.High)}";

    private static ScaleDecision Stay(ClusterLoad load, ScaleVerdict verdict, string reason) => new(verdict, load.Nodes, reason);

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
