using System.Collections.Immutable;
using System.Diagnostics;

namespace AkkaKv.Node;

/// <summary>The thread that applies the backlogs of a node's key indexes, and builds and sweeps them. It sleeps when idle.</summary>
/// <remarks>
/// After each maintenance step, the thread rests in proportion to the time that the step took. A sweep uses a quarter of one core and of
/// one disk request slot. A build also uses the time that clients leave, because listings or queries wait for it.
/// </remarks>
internal sealed class KeyIndexWorker : IDisposable
{
    private const double LowestShare = 0.25;

    /// <summary>The remaining rest lets the store's flushes and bulk loads take the index's lock.</summary>
    private const double HighestShare = 0.95;

    private static readonly TimeSpan ApplyInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BlockedRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SweepDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FailureRetry = TimeSpan.FromSeconds(10);

    private readonly ImmutableArray<KeyIndex> _indexes;
    private readonly Func<bool> _isRingMoving;
    private readonly Func<double> _buildShare;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Thread _thread;

    /// <summary>Guards the following two fields.</summary>
    private readonly object _gate = new();
    private bool _hasWork;
    private bool _isStopping;

    /// <summary>When a small backlog may be applied next. This field and the following ones are owned by the thread.</summary>
    private TimeSpan _applyAt;

    /// <summary>When the rest after the last maintenance step ends.</summary>
    private TimeSpan _stepAt;

    /// <summary>When a sweep may start. It waits until partitions have stopped moving and being dropped.</summary>
    private TimeSpan _sweepAt;
    private int _drops;

    /// <summary>When each index that was blocked or has failed may be maintained again.</summary>
    private readonly TimeSpan[] _retryAt;

    public KeyIndexWorker(ImmutableArray<KeyIndex> indexes, Func<bool> isRingMoving, Func<double> buildShare)
    {
        (_indexes, _isRingMoving) = (indexes, isRingMoving);
        _buildShare = buildShare;
        _retryAt = new TimeSpan[indexes.Length];
        foreach (var index in indexes) index.WorkArrived += Wake;
        _thread = new Thread(Run) { IsBackground = true, Name = "key index" };
        _thread.Start();
    }

    /// <summary>The rest after a step, for work that may use a share of the time.</summary>
    public static TimeSpan RestAfter(TimeSpan step, double share) => step * ((1 / Math.Clamp(share, LowestShare, HighestShare)) - 1);

    /// <summary>Stops the thread after its current step, and closes the indexes. Call it after their stores have been closed.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _thread.Join();
        foreach (var index in _indexes) index.Dispose();
    }

    private void Wake()
    {
        lock (_gate)
        {
            _hasWork = true;
            Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        TimeSpan? next;
        do
        {
            next = new[] { ApplyBacklogs(), Maintain() }.Min();
        }
        while (WaitUntil(next));
    }

    /// <returns>When to apply the backlogs again; null if they are empty.</returns>
    private TimeSpan? ApplyBacklogs()
    {
        var isDue = _clock.Elapsed >= _applyAt;
        if (isDue) _applyAt = _clock.Elapsed + ApplyInterval;
        foreach (var index in _indexes.Where(index => index.BacklogBytes >= (isDue ? 1 : KeyBacklog.BatchBytes))) index.Apply();
        return _indexes.Any(index => index.BacklogBytes > 0) ? _applyAt : null;
    }

    /// <returns>When to run the next step; null if every index is idle.</returns>
    private TimeSpan? Maintain()
    {
        if (_clock.Elapsed < _stepAt) return _stepAt;
        var drops = _indexes.Sum(index => index.Drops);
        if (drops != _drops || _isRingMoving()) (_drops, _sweepAt) = (drops, _clock.Elapsed + SweepDelay);
        var (next, busy) = (default(TimeSpan?), TimeSpan.Zero);
        for (var store = 0; store < _indexes.Length; store++)
        {
            var started = _clock.Elapsed;
            if (started >= _retryAt[store])
            {
                var result = _indexes[store].Maintain(startsSweep: started >= _sweepAt);
                if (result == MaintenanceResult.Idle) continue;
                if (result == MaintenanceResult.Worked) busy += _clock.Elapsed - started;
                else _retryAt[store] = _clock.Elapsed + (result == MaintenanceResult.Blocked ? BlockedRetry : FailureRetry);
            }

            if (next is null || _retryAt[store] < next) next = _retryAt[store];
        }

        var isUrgent = _indexes.Any(index => index.IsBuilding) && !_indexes.Any(index => index.IsCompactionBehind);
        _stepAt = _clock.Elapsed + RestAfter(busy, isUrgent ? _buildShare() : LowestShare);
        return next < _stepAt ? _stepAt : next;
    }

    /// <summary>Waits for new work or until a time, if one is given. Returns false if the worker is stopping.</summary>
    private bool WaitUntil(TimeSpan? time)
    {
        lock (_gate)
        {
            var wait = time is { } due ? (int)Math.Max(0, Math.Ceiling((due - _clock.Elapsed).TotalMilliseconds)) : Timeout.Infinite;
            if (!_hasWork && !_isStopping) Monitor.Wait(_gate, wait);
            _hasWork = false;
            return !_isStopping;
        }
    }
}
