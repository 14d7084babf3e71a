using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Decides the cluster size from request rate, latency and disk usage. The caller supplies the load and the time.</summary>
/// <remarks>
/// <para>Each signal has a high and a low threshold. The cluster grows while any signal is above its high threshold. It shrinks by one node
/// while every signal would stay below its low threshold without that node. The settings keep the two thresholds far enough apart to
/// prevent flapping: growth requests the smallest sufficient size, and after shrinking the load is at most the low threshold.</para>
/// <para>Invariants: no decision is made while a change is in progress or a member's load is unknown. A threshold must be crossed
/// continuously for <c>grow-after</c> or <c>shrink-after</c>. Every change is followed by <c>cool-down</c>, which also applies after the
/// autoscaler moves to another node and loses its history. Below the minimum size, the cluster grows immediately unless a change is in
/// progress.</para>
/// </remarks>
/// <param name="settings">Thresholds, limits and durations.</param>
internal sealed class Autoscaler(AutoscaleSettings settings)
{
    private long? _settledAt;
    private long? _highSince;
    private long? _lowSince;

    /// <summary>Restarts the cooldown after a failed change.</summary>
    public void Rest(long now)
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
            Rest(now);
            return Stay(load, ScaleVerdict.Unsettled, change);
        }

        if (load.Nodes < settings.Least)
        {
            return new ScaleDecision(
                ScaleVerdict.Grow, settings.Least, Text($"the node count ({load.Nodes}) is below the minimum of {settings.Least}"));
        }

        if (!load.Missing.IsEmpty)
        {
            (_highSince, _lowSince) = (null, null);
            return Stay(load, ScaleVerdict.Blind, $"no load report from {string.Join(", ", load.Missing)}");
        }

        var excess = Excesses(load).DefaultIfEmpty().MaxBy(found => found.Nodes);
        var spare = excess.Reason is null ? Spare(load) : null;
        _highSince = excess.Reason is null ? null : _highSince ?? now;
        _lowSince = spare is null ? null : _lowSince ?? now;
        return excess.Reason is { } tooMuch ? Grown(load, excess.Nodes, tooMuch, now)
            : spare is not null ? Shrunk(load, spare, now)
            : Stay(load, ScaleVerdict.Steady, "the load is within the thresholds");
    }

    private ScaleDecision Grown(ClusterLoad load, int wanted, string reason, long now)
    {
        // At most double the cluster in one step, because a burst is usually over by the time the new nodes are ready.
        var nodes = Math.Min(Math.Min(wanted, 2 * load.Nodes), settings.Most);
        if (nodes <= load.Nodes) return Stay(load, ScaleVerdict.Limited, Text($"{reason}, but the maximum is {settings.Most} nodes"));
        if (now - _highSince < Milliseconds(settings.GrowAfter))
            return Stay(load, ScaleVerdict.High, Text($"{reason}, but for less than {settings.GrowAfter}"));
        return IsResting(now)
            ? Stay(load, ScaleVerdict.Resting, Text($"{reason}, but the cooldown of {settings.CoolDown} has not elapsed"))
            : new ScaleDecision(
                ScaleVerdict.Grow, nodes,
                Text($"{reason}, sustained for {settings.GrowAfter}: scaling from {load.Nodes} to {nodes} nodes"));
    }

    private ScaleDecision Shrunk(ClusterLoad load, string reason, long now)
    {
        if (now - _lowSince < Milliseconds(settings.ShrinkAfter))
            return Stay(load, ScaleVerdict.Low, Text($"{reason}, but for less than {settings.ShrinkAfter}"));
        return IsResting(now)
            ? Stay(load, ScaleVerdict.Resting, Text($"{reason}, but the cooldown of {settings.CoolDown} has not elapsed"))
            : new ScaleDecision(
                ScaleVerdict.Shrink, load.Nodes - 1,
                Text($"{reason}, sustained for {settings.ShrinkAfter}: scaling from {load.Nodes} to {load.Nodes - 1} nodes"));
    }

    private bool IsResting(long now) => now - _settledAt < Milliseconds(settings.CoolDown);

    /// <summary>The signals above their high thresholds, each with the node count that would bring it down to the threshold.</summary>
    private IEnumerable<(int Nodes, string? Reason)> Excesses(ClusterLoad load)
    {
        var requests = load.Reports.Sum(node => node.RequestsPerSecond);
        var each = requests / load.Nodes;
        if (settings.RequestsHigh > 0 && each > settings.RequestsHigh)
            yield return (Wanted(requests / settings.RequestsHigh), Text($"{each:0} requests/s per node is above {settings.RequestsHigh}"));
        var p99 = TypicalP99(load);
        // The effect of more nodes on latency is unknown, so add just one.
        if (settings.P99High > TimeSpan.Zero && p99 > settings.P99High)
        {
            yield return (
                load.Nodes + 1,
                Text($"median p99 latency of {p99.TotalMilliseconds:0.#} ms is above {settings.P99High.TotalMilliseconds:0.#} ms"));
        }

        var fullest = load.Reports.MaxBy(node => node.UsedSpace);
        if (settings.SpaceHigh > 0 && fullest.UsedSpace > settings.SpaceHigh)
        {
            yield return (
                Wanted(load.Nodes * fullest.UsedSpace / settings.SpaceHigh),
                Text($"disk usage of {fullest.UsedSpace * 100:0}% on {fullest.Name} is above {settings.SpaceHigh * 100:0}%"));
        }
    }

    /// <summary>Why one node can be removed, if every signal allows it; otherwise null.</summary>
    private string? Spare(ClusterLoad load)
    {
        var left = load.Nodes - 1;
        if (left < Math.Max(settings.Least, load.Replicas)) return null;
        if (load.Nodes > settings.Most) return Text($"the node count ({load.Nodes}) is above the maximum of {settings.Most}");
        var reasons = new List<string>();
        var each = load.Reports.Sum(node => node.RequestsPerSecond) / left;
        if (settings.RequestsHigh > 0)
        {
            if (each > settings.RequestsLow) return null;
            reasons.Add(Text($"{left} nodes would serve {each:0} requests/s each (threshold {settings.RequestsLow})"));
        }

        var p99 = TypicalP99(load);
        if (settings.P99High > TimeSpan.Zero)
        {
            if (p99 > settings.P99Low) return null;
            reasons.Add(Text($"p99 latency is {p99.TotalMilliseconds:0.#} ms (threshold {settings.P99Low.TotalMilliseconds:0.#} ms)"));
        }

        // The removed node's data is spread over the others.
        var fullest = load.Reports.Max(node => node.UsedSpace) * load.Nodes / left;
        if (settings.SpaceHigh > 0)
        {
            if (fullest > settings.SpaceLow) return null;
            reasons.Add(Text($"disk usage would be {fullest * 100:0}% (threshold {settings.SpaceLow * 100:0}%)"));
        }

        return reasons.Count == 0 ? null : string.Join("; ", reasons);
    }

    /// <summary>The median across members. One slow disk does not indicate load, and adding a node would not speed it up.</summary>
    private static TimeSpan TypicalP99(ClusterLoad load) =>
        load.Reports.IsEmpty ? TimeSpan.Zero : load.Reports.Select(node => node.P99).Order().ElementAt((load.Reports.Length - 1) / 2);

    /// <summary>Rounds up to whole nodes, ignoring rounding errors.</summary>
    private static int Wanted(double nodes) => (int)Math.Min(Math.Ceiling(nodes - 1e-9), int.MaxValue);

    private static ScaleDecision Stay(ClusterLoad load, ScaleVerdict verdict, string reason) => new(verdict, load.Nodes, reason);

    private static long Milliseconds(TimeSpan time) => (long)time.TotalMilliseconds;

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
