namespace AkkaKv.Benchmarks;

/// <summary>Cumulative I/O in bytes, summed over the nodes. A restart resets a node's part.</summary>
/// <param name="Written">What the kernel counted as written. A page that is synced twice counts twice.</param>
/// <param name="Read">What the kernel read from the disk, which excludes page cache hits.</param>
/// <param name="Logged">What the storage engines appended to their commit logs.</param>
/// <param name="TablesWritten">What the storage engines wrote in flushes and compactions.</param>
internal readonly record struct DiskCounters(double Written, double Read, double Logged, double TablesWritten)
{
    public static DiskCounters operator -(DiskCounters later, DiskCounters earlier) => new(
        later.Written - earlier.Written,
        later.Read - earlier.Read,
        later.Logged - earlier.Logged,
        later.TablesWritten - earlier.TablesWritten);

    /// <summary>Records the write amplification of a phase.</summary>
    /// <param name="log">Receives the figures.</param>
    /// <param name="phase">The prefix of the figures' names.</param>
    /// <param name="replicatedBytes">The size of the keys and values that the client wrote, times the number of replicas.</param>
    /// <param name="isPartial">Whether compaction was still running.</param>
    public void Record(FigureLog log, string phase, double replicatedBytes, bool isPartial)
    {
        log.Cost($"{phase}: bytes written per byte logged (kernel)", Written / Logged, "x", isPartial);
        log.Cost($"{phase}: bytes written per byte logged (engine)", (Logged + TablesWritten) / Logged, "x", isPartial);
        log.Cost($"{phase}: bytes written per client byte and replica", Written / replicatedBytes, "x", isPartial);
        log.Cost($"{phase}: disk reads", Read / 1e6, "MB", isPartial);
    }
}
