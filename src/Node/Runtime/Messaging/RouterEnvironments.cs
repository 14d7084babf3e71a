using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Connects the routers and the client lanes to the same node state.</summary>
internal static class RouterEnvironments
{
    public static RequestRouterEnvironment Of(NodeContext node, NodeDisk disk, PeerTable peers, Traffic traffic, Func<NotReady?> readiness)
    {
        var settings = node.Settings;
        return new RequestRouterEnvironment(
            node.Self, peers.IsReachable, peers.IsReadable, disk.Hints.HoldsFor, readiness, node.Time, settings.ValueBytesLimit,
            settings.RequestTimeout, traffic.Admission)
        {
            HasSloppyReads = settings.HasSloppyReads,
            AllNodesSupport = peers.Features.AllKnow,
            Down = () => peers.Liveness.Down,
            WhyReadOnly = () => disk.WhyReadOnly is { } outage ? $"On {settings.Name}, {outage}." : null,
            FailoverAfterMilliseconds = (long)settings.FailoverAfter.TotalMilliseconds,
            HedgeFloorMilliseconds = (long)settings.HedgeAfter.TotalMilliseconds / 10,
            IsStarting = peers.Restarted.Avoids,
            SilenceChanged = peers.SetSilent,
            Meters = node.Meters,
        };
    }

    /// <summary>Why an actor that has this ring cannot take requests; null if it can.</summary>
    public static NotReady? WhyNotReady(Ring? ring, NodeLifecycle life) =>
        ring is null ? new NotReady($"it is waiting for {life.WaitingFor}")
        : life.Phase == NodePhase.Stopping ? new NotReady("it is stopping")
        : null;
}
