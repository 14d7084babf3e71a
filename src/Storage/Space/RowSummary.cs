using System.Buffers;
using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>What a table or memtable contains, in enough detail to estimate garbage. Sizes are uncompressed key and value bytes.</summary>
/// <param name="Rows">The row count, including deletes.</param>
/// <param name="Bytes">The size of all rows.</param>
/// <param name="Deletes">The rows written by <see cref="WriteBatch.Delete"/>.</param>
/// <param name="DeleteBytes">Their size.</param>
/// <param name="Tombstones">The application's tombstones (<see cref="RowTraits.IsTombstone"/>).</param>
/// <param name="Keys">A sketch of all keys.</param>
/// <param name="Expiry">The expiring rows, in buckets by ascending time.</param>
internal sealed record RowSummary(
    long Rows, long Bytes, long Deletes, long DeleteBytes, long Tombstones, KeySketch Keys, ImmutableArray<ExpiryBucket> Expiry)
{
    /// <summary>Null in the tables of earlier releases, which also ignore it when they read a summary.</summary>
    public RowSample? Sample { get; init; }

    /// <summary>The rows and removable bytes that have certainly expired by a time.</summary>
    public (long Rows, long Bytes) ExpiredBy(long? time)
    {
        var (rows, bytes) = (0L, 0L);
        foreach (var bucket in Expiry)
        {
            if (bucket.Latest <= time)
                (rows, bytes) = (rows + bucket.Rows, bytes + bucket.Bytes);
        }

        return (rows, bytes);
    }

    /// <summary>The first time after the given one at which <see cref="ExpiredBy"/> reports more bytes, if any.</summary>
    public long? NextExpiryAfter(long? time) =>
        Expiry.Where(bucket => bucket.Bytes > 0 && !(bucket.Latest <= time)).Min(bucket => (long?)bucket.Latest);

    public byte[] Encode()
    {
        var target = new ArrayBufferWriter<byte>();
        foreach (var number in (long[])[Rows, Bytes, Deletes, DeleteBytes, Tombstones, Expiry.Length])
            Write(number);
        foreach (var bucket in Expiry)
        {
            Write(bucket.Latest);
            Write(bucket.Rows);
            Write(bucket.Bytes);
        }

        Write(KeySketch.Bytes);
        target.Write(Keys.Registers);
        Sample?.Write(target);
        return target.WrittenSpan.ToArray();

        void Write(long number) => target.Advance(Varint.Write(target.GetSpan(Varint.MaxBytes), (ulong)number));
    }

    /// <exception cref="InvalidDataException">The bytes were not written by <see cref="Encode"/>.</exception>
    public static RowSummary Decode(ReadOnlySpan<byte> source)
    {
        var at = 0;
        var (rows, bytes, deletes, deleteBytes) = (Read(source, ref at), Read(source, ref at), Read(source, ref at), Read(source, ref at));
        var tombstones = Read(source, ref at);
        var expiry = ImmutableArray.CreateBuilder<ExpiryBucket>();
        for (var left = Read(source, ref at); left > 0; left--)
            expiry.Add(new ExpiryBucket(Read(source, ref at), Read(source, ref at), Read(source, ref at)));
        var keys = new KeySketch(Varint.ReadBytes(source, ref at));
        return new RowSummary(rows, bytes, deletes, deleteBytes, tombstones, keys, expiry.ToImmutable())
        {
            Sample = at < source.Length ? RowSample.Read(source, ref at) : null,
        };

        static long Read(ReadOnlySpan<byte> source, ref int position) => (long)Varint.Read(source, ref position);
    }
}

/// <summary>Rows with similar expiry times.</summary>
/// <param name="Latest">The time by which all of them have expired.</param>
/// <param name="Rows">Their number.</param>
/// <param name="Bytes">The bytes that the compaction filter can then remove.</param>
internal readonly record struct ExpiryBucket(long Latest, long Rows, long Bytes);
