using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The requests that wait for one key's intent, in their order of arrival.</summary>
/// <param name="coordinator">Provides the timer, and starts recoveries.</param>
/// <param name="recheck">Called periodically while requests wait, because another proposer may have resolved the intent.</param>
internal sealed class BlockedCalls(RegisterCoordinator coordinator, Action recheck)
{
    public const long RecheckMilliseconds = 100;

    private readonly List<RegisterCall> _calls = [];
    private AttemptId _blocker;
    private long _blockedSince;

    /// <summary>The attempt that blocked the key when the timer started; null without a timer.</summary>
    private AttemptId? _timed;

    public bool IsEmpty => _calls.Count == 0;

    public void Add(RegisterCall call, Intent intent)
    {
        if (IsEmpty) _blockedSince = coordinator.Now;
        _calls.Add(call);
        call.Blocker = intent.Attempt;
        _blocker = intent.Attempt;
        StartTimer();
    }

    /// <summary>Moves the requests back into a queue, unless the key still has the intent for which they wait.</summary>
    /// <returns>True if any were moved.</returns>
    public bool Release(Intent? current, List<RegisterCall> queue, int index)
    {
        if (IsEmpty || current?.Attempt == _blocker) return false;
        RecordDelay();
        foreach (var call in _calls) call.Blocker = null;
        queue.InsertRange(index, _calls.Where(call => !call.IsOver));
        _calls.Clear();
        _calls.TrimExcess();
        return true;
    }

    private void RecordDelay() =>
        coordinator.Environment.Delays.Record(DelayKind.Conflict, _calls[0].Request.Key.Span, coordinator.Now - _blockedSince);

    private void StartTimer()
    {
        if (_timed is not null || IsEmpty) return;
        _timed = _blocker;
        coordinator.After(RecheckMilliseconds, OnTimer);
    }

    private void OnTimer()
    {
        var isOverdue = !IsEmpty && _timed == _blocker;
        _timed = null;
        if (isOverdue)
        {
            RecordDelay();
            coordinator.Environment.RecoverIntent(_calls[0].Request.Key.ToArray(), _blocker);
            foreach (var call in _calls.ToList())
            {
                // A step returns, so that it does not occupy its sender's window while the intent's own steps need it.
                if (call.Request is ITransactionStep) call.Respond(KeyRead.Blocked);
                else if (call.Deadline <= coordinator.Now) call.Respond(new RequestTimeout(0, 0));
            }

            _calls.RemoveAll(static call => call.IsOver);
            recheck();
        }

        StartTimer();
    }
}
