namespace AkkaKv.Node;

/// <summary>One or more requests that wait for the router's reply.</summary>
internal interface IPendingCall
{
    /// <summary>Stops waiting. It may be called on any thread, more than once, and must not block.</summary>
    void Finish();
}

/// <summary>The calls that are waiting for one router. Abandons those that pass their deadline. Thread-safe.</summary>
/// <remarks>A running router always replies in time, so one coarse timer is enough. It runs only while there are calls.</remarks>
internal sealed class PendingCalls
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly LinkedList<(IPendingCall Call, long Deadline)> _calls = [];
    private bool _isSweeping;
    private volatile bool _isClosed;

    public bool IsEmpty
    {
        get
        {
            lock (_gate) return _calls.Count == 0;
        }
    }

    /// <summary>True if the router will no longer reply.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>Adds a call, and returns the entry to pass to <see cref="Remove"/>. Returns null after <see cref="Close"/>.</summary>
    /// <param name="call">The call.</param>
    /// <param name="deadline">A value of <see cref="Environment.TickCount64"/>.</param>
    public LinkedListNode<(IPendingCall Call, long Deadline)>? TryAdd(IPendingCall call, long deadline)
    {
        lock (_gate)
        {
            if (_isClosed) return null;
            if (!_isSweeping) _ = SweepAsync();
            _isSweeping = true;
            return _calls.AddLast((call, deadline));
        }
    }

    public void Remove(LinkedListNode<(IPendingCall Call, long Deadline)> entry)
    {
        lock (_gate) _calls.Remove(entry);
    }

    /// <summary>Abandons all calls and rejects new ones.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            AbandonExpired(long.MaxValue);
        }
    }

    private async Task SweepAsync()
    {
        while (true)
        {
            await Task.Delay(SweepInterval).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            lock (_gate)
            {
                AbandonExpired(Environment.TickCount64);
                _isSweeping = _calls.Count > 0;
                if (!_isSweeping) return;
            }
        }
    }

    private void AbandonExpired(long now)
    {
        foreach (var (call, deadline) in _calls)
        {
            if (deadline <= now) call.Finish();
        }
    }
}
