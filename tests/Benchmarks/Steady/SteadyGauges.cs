using AkkaKv.Storage;

namespace AkkaKv.Benchmarks;

/// <summary>The resource usage of the process and its directory at one moment. Read from /proc; Linux only.</summary>
/// <param name="ResidentBytes">The resident memory of the whole process.</param>
/// <param name="HeapBytes">Managed heap after its last collection.</param>
/// <param name="MemtableBytes">The native memory of active and immutable memtables.</param>
/// <param name="CacheBytes">The native memory of cached blocks, indexes and filters.</param>
/// <param name="Files">The number of files in the directory.</param>
/// <param name="DiskBytes">Sizes of the files in the directory.</param>
/// <param name="OpenFiles">The number of open file descriptors.</param>
internal sealed record SteadyGauges(
    long ResidentBytes, long HeapBytes, long MemtableBytes, long CacheBytes, int Files, long DiskBytes, int OpenFiles)
{
    public static SteadyGauges Of(LsmStore store, string directory)
    {
        var (tables, cache) = (store.Statistics.Tables, store.Statistics.Cache);
        var lengths = new DirectoryInfo(directory).EnumerateFiles().Select(Length).ToList();
        return new SteadyGauges(
            Environment.WorkingSet,
            GC.GetGCMemoryInfo().HeapSizeBytes,
            tables.MemtableBytes + tables.ClosedMemtableBytes,
            cache.UsedBytes + cache.PinnedBytes,
            lengths.Count,
            lengths.Sum(),
            Directory.GetFileSystemEntries("/proc/self/fd").Length);
    }

    /// <summary>The maximum of each gauge.</summary>
    public SteadyGauges Max(SteadyGauges other) => new(
        Math.Max(ResidentBytes, other.ResidentBytes),
        Math.Max(HeapBytes, other.HeapBytes),
        Math.Max(MemtableBytes, other.MemtableBytes),
        Math.Max(CacheBytes, other.CacheBytes),
        Math.Max(Files, other.Files),
        Math.Max(DiskBytes, other.DiskBytes),
        Math.Max(OpenFiles, other.OpenFiles));

    /// <summary>Returns 0 for a file that was deleted after it was listed.</summary>
    private static long Length(FileInfo file)
    {
        try
        {
            return file.Length;
        }
        catch (FileNotFoundException)
        {
            return 0;
        }
    }
}
