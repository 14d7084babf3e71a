using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/partition-growth</c>: proposes the splits of <see cref="PartitionGrowth"/> while this node is the first writable member.
/// Two nodes that both propose one are harmless, because each proposal is recomputed from the latest ring.
/// </summary>
internal sealed class PartitionGrowthActor : ReceiveActor, IWithTimers
{
    public const string Name = "partition-growth";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly NodeParts _parts;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public PartitionGrowthActor(NodeParts parts)
    {
        _parts = parts;
        Receive<Tick>(_ => Task.Run(CheckAsync).PipeTo(Self, success: () => new Checked(null), failure: error => new Checked(error)));
        Receive<Checked>(OnChecked);
    }

    private sealed record Checked(Exception? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeParts parts) => Akka.Actor.Props.Create(() => new PartitionGrowthActor(parts));

    /// <inheritdoc/>
    protected override void PreStart() => ScheduleCheck();

    private void OnChecked(Checked done)
    {
        ScheduleCheck();
        if (done.Failure is { } failure) _log.Warning("Cannot split the partitions; will retry: {0}", failure.GetBaseException().Message);
    }

    private async Task CheckAsync()
    {
        var node = _parts.Context;
        var settings = node.Settings.Cluster;
        if (node.Ring is not { } ring || PartitionGrowth.IsPinned(ring.Document, settings)) return;
        if (ring.Members.FirstOrDefault(member => _parts.Reports.IsWritable(member.ReplicaId))?.ReplicaId != node.Self) return;
        var dataBytes = EstimateDataBytes(ring);
        if (PartitionGrowth.Next(ring.Document, settings, dataBytes) is not { } next) return;
        if (next.Partitions.Length > ring.Document.Partitions.Length)
        {
            _log.Info(
                "Splitting {0} partitions into {1}: the cluster has {2} members and about {3} MiB of data per replica",
                ring.Document.Partitions.Length, next.Partitions.Length, ring.Members.Count(), dataBytes >> 20);
        }

        await _parts.RingChanges.ProposeAsync(latest => PartitionGrowth.Next(latest, settings, dataBytes)).ConfigureAwait(false);
    }

    /// <summary>Reads from disk, unless all of this node's data would fit into one partition.</summary>
    private long EstimateDataBytes(Ring ring)
    {
        var space = _parts.Reclaim.Space;
        if (space.TableBytes <= _parts.Context.Settings.Cluster.PartitionLimitBytes) return 0;
        return PartitionGrowth.EstimateDataBytes(ring, _parts.Context.Self, range =>
        {
            var estimate = space.Estimate(range);
            return estimate.TableBytes - estimate.ReclaimableBytes;
        });
    }

    private void ScheduleCheck() => Timers.StartSingleTimer(nameof(Tick), Tick.Instance, Interval);
}
