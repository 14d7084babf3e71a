namespace AkkaKv.Node;

/// <summary>The recent CPU use of the process. One thread calls <see cref="Sample"/>; any thread may read.</summary>
/// <param name="time">The clock.</param>
/// <param name="cpuTime">Returns the total CPU time that the process has used.</param>
internal sealed class CpuMeter(TimeProvider time, Func<TimeSpan> cpuTime)
{
    private (long At, TimeSpan Used) _last = (time.GetTimestamp(), cpuTime());
    private double _cores = double.NaN;

    /// <summary>The average number of busy CPUs between the last two samples; null before the first sample.</summary>
    public double? Cores => Volatile.Read(ref _cores) is var cores && double.IsNaN(cores) ? null : cores;

    public void Sample()
    {
        (long At, TimeSpan Used) next = (time.GetTimestamp(), cpuTime());
        var elapsed = time.GetElapsedTime(_last.At, next.At);
        if (elapsed <= TimeSpan.Zero) return;
        Volatile.Write(ref _cores, (next.Used - _last.Used) / elapsed);
        _last = next;
    }
}
