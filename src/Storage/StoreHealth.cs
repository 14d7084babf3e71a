namespace AkkaKv.Storage;

/// <summary>Tracks whether the store is writable, and owns the gate: the monitor on which the store's threads wait.</summary>
/// <remarks>
/// <para><b>Read-only is permanent.</b> A failed write leaves the state of the disk unknown, so the component that encounters it calls
/// <see cref="BecomeReadOnly"/>. The store then writes nothing until it is reopened, and pending writes fail.</para>
/// <para><b>One gate.</b> All components share one lock, which is pulsed on every change that a thread may be waiting for. A stalled writer
/// waits for a flush, a compaction or a failure, whichever comes first; with separate locks it would have to wait on three. Contention is
/// low: reads never take the gate, and commits take it once per group. No file I/O happens under it.</para>
/// </remarks>
internal sealed class StoreHealth(StorageState state)
{
    /// <summary>Written under <see cref="Gate"/>, read by any thread.</summary>
    private volatile StorageState _state = state;

    /// <summary>
    /// Raised outside the gate by the thread that encountered a failure. The handlers fail all pending requests.
    /// </summary>
    public event Action<Exception>? WritingEnded;

    /// <summary>The innermost lock: a thread that holds the gate takes no other.</summary>
    public object Gate { get; } = new();

    public StorageState State => _state;

    public bool AcceptsCommits => _state.AcceptsCommits;

    /// <summary>The first cause is kept.</summary>
    public void BecomeReadOnly(Exception cause)
    {
        lock (Gate)
        {
            if (_state.AcceptsCommits)
                _state = StorageState.ReadOnly(cause);
            Monitor.PulseAll(Gate);
        }

        WritingEnded?.Invoke(cause);
    }

    public void ThrowIfReadOnly()
    {
        if (_state.Cause is { } cause)
            throw new StorageReadOnlyException(cause);
    }

    /// <summary>Call only after the store's threads have exited.</summary>
    public void Close()
    {
        lock (Gate)
            _state = StorageState.Closed;
    }
}
