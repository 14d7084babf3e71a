using System.Globalization;
using System.Numerics;

namespace AkkaKv.Node;

/// <summary>The node's memory limit, and the settings that override parts of its <see cref="MemoryBudget"/>.</summary>
/// <param name="TotalBytes">The budget for the whole node.</param>
/// <param name="MemtableBytes">The size of a memtable, or null to derive it.</param>
/// <param name="DataBlockBytes">The cache space for data blocks, or null to derive it.</param>
/// <param name="OpenFiles">The number of table files that stay open, or null to derive it.</param>
/// <param name="RowCacheBytes">The size of all row caches, or null to derive it.</param>
internal sealed record MemorySettings(
    long TotalBytes, int? MemtableBytes = null, long? DataBlockBytes = null, int? OpenFiles = null, long? RowCacheBytes = null)
{
    public const string Key = "akkakv.memory";
    public const long MinimumBytes = 256L << 20;
    public const int MaximumStores = 8;

    private const long MaximumBytes = 1L << 44;

    /// <summary>The most stores that a new data directory should get: a power of two that leaves each its full memtable size.</summary>
    public int StoreLimit => 1 << BitOperations.Log2((ulong)Math.Clamp(TotalBytes / (512 << 20), 1, MaximumStores));

    /// <summary>The container's memory limit, or else the machine's RAM.</summary>
    public static long AvailableBytes
    {
        get
        {
            // In a container, the runtime reports its own heap limit as the total, but sets this threshold to 90% of the real limit.
            var memory = GC.GetGCMemoryInfo();
            return memory.HighMemoryLoadThresholdBytes > memory.TotalAvailableMemoryBytes
                ? memory.HighMemoryLoadThresholdBytes / 9 * 10
                : memory.TotalAvailableMemoryBytes;
        }
    }

    /// <summary>
    /// The default budget: a quarter of the available memory, which leaves the rest to the OS page cache. Small machines use a larger
    /// share, because the fixed costs dominate there.
    /// </summary>
    public static long AutomaticBytes(long availableBytes) =>
        Math.Max(MinimumBytes, Math.Max(availableBytes / 4, Math.Min(availableBytes / 4 * 3, 1L << 30)));

    public static MemorySettings Read(SettingsReader read, long availableBytes)
    {
        const string Memtable = "akkakv.storage.memtable-bytes";
        const string Cache = "akkakv.storage.cache-bytes";
        const string Files = "akkakv.storage.open-files";
        const string Rows = "akkakv.storage.row-cache-bytes";
        return new MemorySettings(
            read.IsAutomatic(Key) ? AutomaticBytes(availableBytes) : ReadTotal(read, availableBytes),
            (int?)read.BytesOrAutomatic(Memtable, 64 * 1024, 1024 * 1024 * 1024),
            read.BytesOrAutomatic(Cache, 0, 1L << 40),
            read.IsAutomatic(Files) ? null : ReadOpenFiles(read, Files),
            read.BytesOrAutomatic(Rows, 0, 1L << 30));
    }

    private static long ReadTotal(SettingsReader read, long availableBytes)
    {
        var text = read.Text(Key);
        if (text.EndsWith('%')
            && decimal.TryParse(text[..^1].TrimEnd(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent)
            && percent is > 0 and <= 100)
            return Math.Max(MinimumBytes, (long)(availableBytes * percent / 100));

        if (!Quantity.TryBytes(text, out var bytes) || bytes is < MinimumBytes or > MaximumBytes)
        {
            read.Fail(Key, $"is '{text}'; it must be auto, a size from 256MiB to 16TiB, or a percentage of the memory such as 25%");
            return MinimumBytes;
        }

        if (bytes > availableBytes)
            read.Warn(Key, $"is {bytes >> 20} MiB, but the machine or container has only {availableBytes >> 20} MiB; lower it");
        return bytes;
    }

    private static int? ReadOpenFiles(SettingsReader read, string key)
    {
        var text = read.Text(key);
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count >= 1) return count;
        read.Fail(key, $"is '{text}'; it must be auto or a number from 1 to {int.MaxValue}");
        return null;
    }
}
