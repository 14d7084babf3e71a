using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Obtains <see cref="PartitionPromises"/> in the background, one partition at a time. No request waits for it.</summary>
/// <remarks>All owners must grant a promise, so that a later owner inherits the floor from whichever one it streams from.</remarks>
internal sealed class PartitionPreparer(RegisterCoordinator coordinator, PartitionPromises promises) : IBroadcastListener
{
    /// <summary>The highest floor that an owner has reported, for each partition whose last attempt was rejected.</summary>
    private readonly Dictionary<int, ulong> _rejectedAt = [];
    private (int Partition, TokenRange Range, ulong Round)? _inFlight;
    private long _pausedUntil = long.MinValue;

    /// <summary>Tries to raise a partition's floor above a round, unless that is not possible now.</summary>
    public void Prepare(int partition, ulong above)
    {
        if (_inFlight is not null || coordinator.Now < _pausedUntil) return;
        var (ring, environment) = (coordinator.Ring, coordinator.Environment);
        var owners = ring.WriteOwnerIdsOf(partition);
        if (ring.PartitionAt(partition).Phase != MovePhase.None || !owners.All(environment.IsReachable)) return;

        // Raise it as little as possible: the floor also rejects the rounds in flight below it.
        _rejectedAt.Remove(partition, out var reported);
        var (range, round) = (ring.RangeOf(partition), Math.Max(above, reported) + 1);
        _inFlight = (partition, range, round);
        coordinator.SkipRoundsUpTo(round);
        var request = new PartitionPrepare(range.First.Value, range.Last.Value, round);
        coordinator.Broadcaster.SendToEach(owners, request, coordinator.Now + environment.DefaultTimeoutMilliseconds, this);
    }

    void IBroadcastListener.OnMajority(RegisterTally tally)
    {
        promises.Add(_inFlight!.Value.Range, _inFlight.Value.Round);
        _inFlight = null;
    }

    void IBroadcastListener.OnFailure(RegisterTally tally)
    {
        var environment = coordinator.Environment;
        if (tally.IsPreempted) _rejectedAt[_inFlight!.Value.Partition] = tally.HighestRound;
        _pausedUntil = coordinator.Now + (tally.IsPreempted ? environment.ResendMilliseconds : environment.DefaultTimeoutMilliseconds);
        _inFlight = null;
    }
}
