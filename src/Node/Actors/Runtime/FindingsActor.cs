using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/findings</c>: samples the node's state every few seconds, to record when each finding began and to build the load
/// history.
/// </summary>
internal sealed class FindingsActor : ReceiveActor, IWithTimers
{
    public FindingsActor(NodeParts parts) => Receive<Tick>(tick =>
    {
        _ = parts.Backups.LastRestore.RefreshAsync();
        parts.Findings.Update(ClusterView.Of(parts));
        parts.Cpu.Sample();
        parts.Traffic.Monitor.Clients.Sample();
        parts.Loops.Sample(parts.Traffic.Loops);
        var load = parts.Traffic.Load;
        parts.Traffic.History.Add(new LoadPoint(load.Statistics(ofWrites: false), load.Statistics(ofWrites: true)));
    });

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeParts parts) => Akka.Actor.Props.Create(() => new FindingsActor(parts));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, LoadHistory.Interval);
}
