namespace AkkaKv.Benchmarks;

/// <summary>A request in an open-loop workload.</summary>
/// <param name="Row">The row to read or write.</param>
/// <param name="IsWrite">True for a synced write with W=2, false for a read with R=2.</param>
/// <param name="Due">The scheduled <see cref="MonotonicClock"/> time, from which latency is measured.</param>
/// <param name="Window">The window that counts its outcome.</param>
internal readonly record struct Offer(int Row, bool IsWrite, long Due, OfferWindow Window);

/// <summary>Sends open-loop requests to the nodes. Called from one thread, and never waits for a response.</summary>
/// <param name="deadline">How long after a request's scheduled time the caller gives up.</param>
internal abstract class OfferTarget(TimeSpan deadline) : IAsyncDisposable
{
    /// <summary>How long after a request's scheduled time the caller gives up.</summary>
    public TimeSpan Deadline { get; } = deadline;

    /// <summary>Sends a request, either now or with the next <see cref="Flush"/>.</summary>
    public abstract void Begin(in Offer offer);

    /// <summary>Sends the buffered requests.</summary>
    public virtual void Flush()
    {
    }

    public abstract ValueTask DisposeAsync();
}
