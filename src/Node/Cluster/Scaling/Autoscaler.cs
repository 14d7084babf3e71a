using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides the cluster size from each <see cref="ScalingSignal"/>. The caller supplies the load and the time.</summary>
/// <remarks>
/// <para>The cluster grows if any signal is above its high threshold, or will be by the time a new node has its data. Load that more nodes
/// would not share does not count. It shrinks by one node if every signal is known and would stay below its low threshold without that
/// node. The settings keep the two thresholds far enough apart to prevent flapping.</para>
/// <para>Invariants: no decision is made while a change is in progress or a member's load is unknown. A threshold must be crossed
/// continuously for <c>grow-after</c> or <c>shrink-after</c>. Every change is followed by <c>cool-down</c>, which also applies after the
/// autoscaler moves to another node and loses its history. Below the minimum size, or if a replacement needs a spare, the cluster grows
/// immediately unless a change is in progress.</para>
/// </remarks>
/// <param name="settings">Thresholds, limits and durations.</param>
internal sealed class Autoscaler(AutoscaleSettings settings)
{
    /// <summary>A move can take longer than estimated, and the trend lags behind a load that is accelerating.</summary>
    private const double MoveTimeMargin = 1.5;

    /// <summary>The time allowed for the provider to start a node.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromMinutes(2);

    private readonly SignalTracker[] _trackers = [.. ScalingSignal.Of(settings).Select(signal => new SignalTracker(signal))];
    private long? _settledAt;
    private long? _highSince;
    private long? _lowSince;

    public void RestartCooldown(long now)
    {
        _settledAt = now;
        (_highSince, _lowSince) = (null, null);
    }

    /// <summary>Decides how many members there should be.</summary>
    /// <param name="load">The cluster's load.</param>
    /// <param name="now">Milliseconds of a monotonic clock.</param>
    public ScaleDecision Decide(ClusterLoad load, long now)
    {
        _settledAt ??= now;
        if (load.Change is { } change)
        {
            // The load is not recorded either, because a move inflates both utilization and disk usage.
            RestartCooldown(now);

            // Moves to a new node that has died never finish. Once its spare is started, it is no longer the newest node.
            if (load.Missing is [var down] && down == load.NewestNode && RequestSpare(load) is { } replacement) return replacement;
            return load.Missing.IsEmpty
                ? Stay(load, ScaleVerdict.Changing, change)
                : Stay(load, ScaleVerdict.MissingReports, $"{change}, but there is {MissingReports(load)}");
        }

        if (load.Nodes < settings.Least)
        {
            return new ScaleDecision(
                ScaleVerdict.Grow, settings.Least, Text($"the node count ({load.Nodes}) is below the minimum of {settings.Least}"));
        }

        if (RequestSpare(load) is { } growth) return growth;

        if (!load.Missing.IsEmpty)
        {
            (_highSince, _lowSince) = (null, null);
            return Stay(load, ScaleVerdict.MissingReports, MissingReports(load));
        }

        Invariant.Assert(load.Reports.Length == load.Nodes);
        var hotShare = load.HottestKeyShare();
        ImmutableArray<SignalForecast> signals = [.. _trackers.Select(tracker => tracker.Observe(load, hotShare, LeadTime(load), now))];
        var excess = signals.Where(each => each.Expected > each.Signal.High).MaxBy(each => each.NodesNeeded(load.Nodes));
        var spare = excess is null ? ReasonToShrink(load, signals) : null;
        _highSince = excess is null ? null : _highSince ?? now;
        _lowSince = spare is null ? null : _lowSince ?? now;
        var decision = excess is not null ? Grow(load, excess, now)
            : spare is not null ? Shrink(load, spare, now)
            : ExplainNoChange(load, signals, hotShare);
        return decision with { Signals = signals };
    }

    /// <summary>Adds a node if a replacement lacks one. The member that is down does not count toward the maximum.</summary>
    private ScaleDecision? RequestSpare(ClusterLoad load) =>
        load is { Missing: [var down] } && load.Nodes <= settings.Most && load.Reports.Any(report => report.NeedsSpareFor == down)
            ? new ScaleDecision(ScaleVerdict.Grow, load.Nodes + 1, $"{down} has stayed down, and must be replaced by a new node")
            : null;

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
        var nodes = Math.Min(Math.Min(excess.NodesNeeded(load.Nodes), 2 * load.Nodes), settings.Most);
        if (nodes <= load.Nodes) return Stay(load, ScaleVerdict.AtMaximum, Text($"{reason}, but the maximum is {settings.Most} nodes"));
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
            : Resize(load, load.Nodes - 1, reason, delay, now);
    }

    private ScaleDecision Resize(ClusterLoad load, int nodes, string reason, TimeSpan sustained, long now) =>
        now - _settledAt < settings.CoolDown.TotalMilliseconds
            ? Stay(load, ScaleVerdict.Cooldown, Text($"{reason}, but the cooldown of {settings.CoolDown} has not elapsed"))
            : new ScaleDecision(
                nodes > load.Nodes ? ScaleVerdict.Grow : ScaleVerdict.Shrink, nodes,
                Text($"{reason}, sustained for {sustained}: scaling from {load.Nodes} to {nodes} nodes"));

    /// <summary>Why one node can be removed, if every signal allows it; otherwise null.</summary>
    private string? ReasonToShrink(ClusterLoad load, ImmutableArray<SignalForecast> signals)
    {
        var left = load.Nodes - 1;
        if (left < Math.Max(settings.Least, load.Replicas)) return null;
        if (load.Nodes > settings.Most) return Text($"the node count ({load.Nodes}) is above the maximum of {settings.Most}");
        return !signals.IsEmpty && signals.All(each => each.WithoutOneOf(load.Nodes) is { } value && value <= each.Signal.Low)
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
