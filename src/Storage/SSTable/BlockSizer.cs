namespace AkkaKv.Storage;

/// <summary>Chooses the block size of a store's merged and ingested tables; see <see cref="StorageOptions.MetadataTargetBytes"/>.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class BlockSizer
{
    private const int LargestFactor = 4;
    private const int IndexBytesPerBlock = 12;

    private volatile int _factor = 1;

    /// <summary>The smallest multiple of the block size with which a store's indexes and filters would meet the target.</summary>
    /// <param name="options">The store's options.</param>
    /// <param name="rows">The rows in all tables, including garbage.</param>
    /// <param name="bytes">Their uncompressed size.</param>
    public static int FactorFor(StorageOptions options, long rows, long bytes)
    {
        var indexTarget = options.MetadataTargetBytes - (rows * options.BloomBitsPerKey / 8);
        var factor = 1;
        while (factor < LargestFactor && IndexBytesWith(factor) > indexTarget)
            factor *= 2;
        return factor;

        long IndexBytesWith(long multiple) => IndexBytesPerBlock * Math.Min(rows, bytes / (multiple * options.BlockBytes));
    }

    public void Update(StorageOptions options, long rows, long bytes) => _factor = FactorFor(options, rows, bytes);

    /// <summary>The options for writing a table now.</summary>
    public StorageOptions Apply(StorageOptions options) => options with { BlockBytes = _factor * options.BlockBytes };
}
