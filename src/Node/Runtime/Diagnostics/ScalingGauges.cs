using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>The gauges of this node's utilization, and of the autoscaler while it runs on this node.</summary>
internal static class ScalingGauges
{
    public static void Show(Meter meter, NodeParts parts)
    {
        var status = parts.Autoscaler;
        meter.CreateObservableGauge(
            "akkakv.cpu.utilization", () => IfKnown(parts.Cpu.Cores / parts.CpuAllowance),
            "{fraction}", "Busy fraction of the CPUs that the process may use, over 5 s");
        meter.CreateObservableGauge(
            "akkakv.loop.utilization", () => IfKnown(parts.Loops.Utilization),
            "{fraction}", "Busy fraction of the busiest event loop, over 5 s");
        meter.CreateObservableGauge(
            "akkakv.autoscale.state", () => States(status.Latest),
            "{state}", "1 for the autoscaler's current state and 0 for the others, by state");
        meter.CreateObservableGauge(
            "akkakv.autoscale.blocked", () => IfKnown(status.Latest is { } latest ? (latest.Problem is null ? 0 : 1) : null),
            "{problem}", "1 while the autoscaler cannot act without an operator");
        meter.CreateObservableGauge(
            "akkakv.autoscale.desired_nodes", () => IfKnown(status.Latest?.DesiredNodes), "{node}", "Node count of the latest decision");
        meter.CreateObservableGauge(
            "akkakv.autoscale.move_time", () => IfKnown(status.Latest?.MoveSeconds), "s", "Estimated time to fill a new node");
        meter.CreateObservableGauge(
            "akkakv.autoscale.forecast", () => (status.Latest?.Signals ?? []).Select(each => Tagged(each.Forecast, "signal", each.Name)),
            "{fraction}", "Expected value as a fraction of the high threshold, by signal; absent during a change");
    }

    private static IEnumerable<Measurement<double>> States(AutoscalerInfo? latest) => latest is null
        ? []
        : Enum.GetValues<ScaleVerdict>().Select(AutoscalerStatus.NameOf)
            .Select(name => Tagged(name == latest.State ? 1 : 0, "state", name));

    private static Measurement<double>[] IfKnown(double? value) => value is { } known ? [new(known)] : [];

    private static Measurement<double> Tagged(double value, string tag, string name) =>
        new(value, new KeyValuePair<string, object?>(tag, name));
}
