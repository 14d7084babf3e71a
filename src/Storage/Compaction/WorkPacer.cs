namespace AkkaKv.Storage;

/// <summary>Spreads a flush or a compaction over time, so that it never occupies a CPU or the disk for long. Not thread-safe.</summary>
/// <remarks>
/// The work runs in short slices, for a quarter of the time. It cannot fall behind for that reason, because each committed byte lets it
/// process several bytes without a rest.
/// </remarks>
/// <param name="bytesPerCommittedByte">Must exceed the work that a committed byte causes.</param>
/// <param name="committedBytes">Returns the store's total of committed bytes.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkPacer(int bytesPerCommittedByte, Func<long> committedBytes, TimeProvider time)
{
    private const int RestPerWork = 3;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestRest = TimeSpan.FromMilliseconds(20);

    private readonly long _firstCommittedBytes = committedBytes();
    private long _processedBytes;

    /// <summary>Null during a rest.</summary>
    private long? _sliceStartedAt = time.GetTimestamp();

    /// <summary>Records progress, and returns how long to rest.</summary>
    public TimeSpan Take(long bytes)
    {
        _processedBytes += bytes;
        var worked = time.GetElapsedTime(_sliceStartedAt ??= time.GetTimestamp());
        if (worked < Slice)
            return TimeSpan.Zero;

        _sliceStartedAt = null;
        if (_processedBytes < (committedBytes() - _firstCommittedBytes) * bytesPerCommittedByte)
            return TimeSpan.Zero;
        return worked * RestPerWork < LongestRest ? worked * RestPerWork : LongestRest;
    }

    /// <summary>Records progress, and blocks the thread for the rest that is due, unless the work is urgent.</summary>
    public void Rest(long bytes, Func<bool> isUrgent)
    {
        var rest = Take(bytes);
        if (rest > TimeSpan.Zero && !isUrgent())
            Thread.Sleep(rest);
        _sliceStartedAt ??= time.GetTimestamp();
    }
}
