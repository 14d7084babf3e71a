using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Publishes the decisions of an autoscaler that runs on this node. Its actor writes; any thread may read.</summary>
internal sealed class AutoscalerStatus(NodeContext node)
{
    private volatile AutoscalerInfo? _latest;
    private (string Description, DateTimeOffset At)? _lastAction;

    /// <summary>Null unless the autoscaler runs on this node.</summary>
    public AutoscalerInfo? Latest => _latest;

    /// <summary>The name of a verdict in the status and in metrics.</summary>
    public static string NameOf(ScaleVerdict verdict) => JsonNamingPolicy.KebabCaseLower.ConvertName(verdict.ToString());

    public void Publish(ScalingOutcome outcome, TimeSpan moveTime, NodeLimits limits) => _latest = new AutoscalerInfo
    {
        Node = node.Settings.Name,
        IsDryRun = node.Settings.Autoscale.Mode == AutoscaleMode.DryRun,
        DecidedAt = node.Time.GetUtcNow(),
        State = NameOf(outcome.Decision.Verdict),
        Reason = outcome.Decision.Reason,
        DesiredNodes = outcome.Decision.Nodes,
        Least = limits.Least,
        Most = limits.Most,
        Problem = outcome.Problem?.What,
        NextStep = outcome.Problem?.NextStep,
        MoveSeconds = Math.Round(moveTime.TotalSeconds, 1),
        Signals =
        [
            .. outcome.Decision.Signals.Select(each => new ScalingSignalInfo
            {
                Name = each.Signal.Name,
                Measured = each.Reading.Value is { } value ? Math.Round(value / each.Signal.High, 3) : null,
                Forecast = Math.Round(each.Expected / each.Signal.High, 3),
            }),
        ],
        LastAction = _lastAction?.Description,
        LastActionAt = _lastAction?.At,
    };

    /// <summary>Records an attempt to resize the cluster, or its failure. Later decisions include it.</summary>
    public void RecordAction(string description) => _lastAction = (description, node.Time.GetUtcNow());

    public void Clear() => (_latest, _lastAction) = (null, null);
}
