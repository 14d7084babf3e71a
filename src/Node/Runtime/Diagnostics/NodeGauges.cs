using System.Diagnostics.Metrics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The gauges of a node. Their values are computed only when metrics are collected.</summary>
internal static class NodeGauges
{
    public static void Show(NodeParts parts)
    {
        var meter = parts.Context.Meters.Meter;
        ShowRequests(meter, parts);
        ShowMembers(meter, parts);
        ShowRing(meter, parts);
        ShowHints(meter, parts);
        ShowRepair(meter, parts);
    }

    private static void ShowRequests(Meter meter, NodeParts parts)
    {
        var admission = parts.Traffic.Admission;
        meter.CreateObservableGauge("akkakv.requests.active", () => admission.Count, "{request}", "Client requests that this node has taken and not answered");
        meter.CreateObservableGauge("akkakv.requests.limit", () => admission.Limit, "{request}", "Client requests that this node takes at a time now");
    }

    private static void ShowMembers(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.liveness.members",
            () => Enum.GetValues<StandingKind>().Select(kind => new Measurement<int>(
                parts.Peers.Liveness.Standings.Count(standing => standing.Kind == kind), new KeyValuePair<string, object?>("verdict", kind.ToString().ToLowerInvariant()))),
            "{member}", "Other members of the ring by this node's verdict");
        meter.CreateObservableGauge(
            "akkakv.clock.lead", () => parts.Context.Clocks.LeadMilliseconds, "ms", "How far this node's clock is ahead of the median of its peers'");
        meter.CreateObservableGauge(
            "akkakv.lane.queued",
            () => parts.Peers.Outboxes.Select(lane => new Measurement<int>(lane.Value.QueuedBytes, Of(parts, "peer", lane.Key))),
            "By", "Bytes that wait for a member");
        meter.CreateObservableGauge(
            "akkakv.lane.open",
            () => parts.Peers.States.Select(peer => new Measurement<int>(peer.Value.IsOpen ? 1 : 0, Of(parts, "peer", peer.Key))),
            "1", "1 if the lane to a member is open, else 0");
    }

    private static void ShowRing(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge("akkakv.ring.epoch", () => parts.Context.Ring?.Document.Epoch ?? 0, "1", "Epoch of the ring that this node uses; 0 for none");
        meter.CreateObservableGauge(
            "akkakv.ring.partitions_without_write_quorum", () => RingHealth.PartitionsWithoutWriteQuorum(parts.Context, parts.Peers), "{partition}",
            "Partitions of which too few owners can be reached for a write with the default quorum");
        meter.CreateObservableGauge(
            "akkakv.ring.failures_survivable", () => RingHealth.FailuresSurvivable(parts.Context, parts.Peers), "{node}",
            "Nodes that may fail further before some key cannot be read or written with the default quorums");
        meter.CreateObservableGauge(
            "akkakv.ring.partitions_moving",
            () => new[] { MovePhase.Pending, MovePhase.Moved }.Select(phase => new Measurement<int>(
                parts.Context.Ring?.PartitionsIn(phase) ?? 0, new KeyValuePair<string, object?>("phase", phase.ToString().ToLowerInvariant()))),
            "{partition}", "Partitions of the ring that change owners");
        meter.CreateObservableGauge(
            "akkakv.transfer.arriving", () => parts.Administration.Moves?.Figures is { } here ? here.Arriving - here.Pulled : 0,
            "{partition}", "Partitions that come to this node and are not all there yet");
        meter.CreateObservableGauge(
            "akkakv.transfer.to_hand_on", () => parts.Administration.Moves?.Figures.ToHandOn ?? 0, "{partition}", "Partitions of others that this node has yet to hand on");
    }

    private static void ShowHints(Meter meter, NodeParts parts)
    {
        var hints = parts.Disk.Hints;
        meter.CreateObservableGauge("akkakv.hints.count", () => hints.Count, "{hint}", "Keys that this node holds hints for");
        meter.CreateObservableGauge("akkakv.hints.bytes", () => hints.Bytes, "By", "Bytes of hints, and of copies held for others");
        meter.CreateObservableGauge(
            "akkakv.hints.waiting", () => hints.Totals.Select(held => new Measurement<int>(held.Hints, Of(parts, "target", held.Target))),
            "{hint}", "Hints that wait for a member");
        meter.CreateObservableGauge(
            "akkakv.hints.oldest", () => hints.Totals.Select(held => new Measurement<double>(held.Age(parts.Context.Time).TotalSeconds, Of(parts, "target", held.Target))),
            "s", "Age of the oldest hint that waits for a member");
    }

    private static void ShowRepair(Meter meter, NodeParts parts) => meter.CreateObservableGauge(
        "akkakv.repair.oldest_exchange", () => parts.Administration.Repairs.OldestSeconds, "s", "Time since the last whole comparison of the partition that waits longest");

    private static KeyValuePair<string, object?> Of(NodeParts parts, string tag, ReplicaId replica) => new(tag, parts.Context.NameOf(replica));
}
