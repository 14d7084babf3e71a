using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/disks</c>: monitors the node's stores. It rebuilds lost rows from the other owners and logs why a store has become
/// read-only. When the cause clears, such as when a full disk has space again, it restarts the node.
/// </summary>
/// <remarks>
/// <code>
/// Tick      every akkakv.disks.look-interval: starts a check on the thread pool, unless one is running
/// Checked   the check has finished (RangeRebuild, DiskSpace, ReservedPrefixKeys)
/// </code>
/// </remarks>
internal sealed class DiskActor : ReceiveActor, IWithTimers, IDisposable
{
    /// <summary>The minimum number of intervals between startup and a restart. It does not apply to a disk that was full.</summary>
    private const int IntervalsBeforeRestart = 10;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly NodeLifecycle _life;
    private readonly RangeRebuild _rebuild;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _startedAt;
    private Task _measurement = Task.CompletedTask;
    private long _rangesLogged;
    private bool _isChecking;
    private bool _hasLoggedReservedKeys;
    private bool _wasSpaceLow;
    private string? _loggedOutage;

    public DiskActor(
        NodeContext node, NodeDisk disk, NodeLifecycle life, NodeStreams streams, ReplicaClient replicaClient, IRegisterSettler settler,
        RingChanges changes)
    {
        _node = node;
        _disk = disk;
        _life = life;
        _startedAt = Monotonic.Milliseconds(node.Time);
        var strong = new StrongRebuild(node, disk, replicaClient.AskAsync, settler, changes);
        var copy = streams.CreateCopy(node.Settings.Disks.RebuildBytesPerSecond, disk.Rebuild.AddBytes);
        _rebuild = new RangeRebuild(node, disk, replicaClient.AskAsync, strong, copy);
        Receive<Tick>(_ => OnTick());
        Receive<Checked>(OnChecked);
    }

    private sealed record Checked(string? WaitingFor) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        NodeContext node, NodeDisk disk, NodeLifecycle life, NodeStreams streams, ReplicaClient replicaClient, IRegisterSettler settler,
        RingChanges changes) =>
        Akka.Actor.Props.Create(() => new DiskActor(node, disk, life, streams, replicaClient, settler, changes));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, _node.Settings.Disks.LookInterval);

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    private void OnTick()
    {
        LogOutage();
        LogSpace();
        // A check can take as long as a rebuild.
        if (_measurement.IsCompleted) _measurement = Task.Run(_disk.Reserve.Measure);
        if (_isChecking) return;
        _isChecking = true;
        var (self, stopping) = (Self, _stopping.Token);
        Task.Run(async () =>
        {
            string? waitingFor = null;
            try
            {
                RestartIfRecovered();
                _disk.Directory.Purges.TryRecover();
                waitingFor = await _rebuild.RunAsync(stopping).ConfigureAwait(false);
                _disk.ReservedPrefixKeys.Refresh(_disk.KeyIndexes);
            }
            catch (Exception e)
            {
                // For example, the node is stopping. Otherwise the next check resumes the remaining work.
                waitingFor = e.Message;
            }
            finally
            {
                self.Tell(new Checked(waitingFor), self);
            }
        });
    }

    /// <summary>
    /// Restarts the node if a store is read-only and the cause has cleared, because a store must be reopened to accept writes again. The
    /// restart reopens all stores and raises the dot epoch, as after any unclean shutdown.
    /// </summary>
    private void RestartIfRecovered()
    {
        if (_disk.Stores.FirstOrDefault(store => StoreOutage.IsTransient(store.State.Cause)) is not { } stopped) return;
        // A recurring cause must not produce a restart loop. A full disk cannot, because HasSpaceAgain requires enough free space.
        var uptime = Monotonic.Milliseconds(_node.Time) - _startedAt;
        var isSoon = uptime < IntervalsBeforeRestart * _node.Settings.Disks.LookInterval.TotalMilliseconds;
        if ((isSoon && !DiskSpace.IsFull(stopped.State.Cause)) || !_disk.HasSpaceAgain()) return;
        _life.Refuse($"A store stopped accepting writes ({stopped.State.Cause!.Message}), and the cause has cleared", canStartAgain: true);
    }

    private void LogOutage()
    {
        var outage = _disk.WhyReadOnly;
        if (outage == _loggedOutage) return;
        _loggedOutage = outage;
        if (outage is null) _log.Info("This node accepts writes again");
        else _log.Error("This node is read-only, because {0}. Reads are still served", outage);
    }

    private void LogSpace()
    {
        if (_disk.Reserve.IsLow == _wasSpaceLow) return;
        _wasSpaceLow = !_wasSpaceLow;
        var finding = DiskFindings.BelowReserve(_node.Settings.Name, _disk.Reserve.Bytes);
        if (_wasSpaceLow) _log.Warning("{0} {1}", finding.What, finding.NextStep);
        else _log.Info("The disk has space for new data again");
    }

    private void LogReservedKeys()
    {
        if (_hasLoggedReservedKeys || DiskFindings.ReservedKeys(_node.Settings.Name, _disk.ReservedPrefixKeys.Count) is not { } keys)
            return;
        _hasLoggedReservedKeys = true;
        _log.Warning("{0} {1}", keys.What, keys.NextStep);
    }

    private void OnChecked(Checked result)
    {
        _isChecking = false;
        LogReservedKeys();
        foreach (var damage in _disk.Rebuild.TakeDamage()) _log.Error("{0}. Rebuilding its rows from the other owners", damage);
        var waitingFor = result.WaitingFor ?? "";
        if (waitingFor != _disk.Rebuild.WaitingFor && waitingFor.Length > 0)
            _log.Warning("The rebuild of lost rows is waiting for {0}", waitingFor);
        _disk.Rebuild.WaitingFor = waitingFor;
        if (_disk.Rebuild.RangesDone == _rangesLogged) return;
        _log.Info(
            "Rebuilt {0} lost ranges ({1} rows so far); {2} ranges remain",
            _disk.Rebuild.RangesDone - _rangesLogged, _disk.Rebuild.Rows, _disk.Lost.Sum(lost => lost.All.Length));
        _rangesLogged = _disk.Rebuild.RangesDone;
    }
}
