using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>
/// A few rows of a table, chosen with a probability proportional to their size (<see cref="RowSampler"/>). It shows which share of the
/// table's bytes newer rows shadow, even if most bytes are in a few rows.
/// </summary>
/// <param name="Threshold">Every row of at least this size is in the sample. A smaller row stands for this many bytes.</param>
/// <param name="Rows">At most <see cref="RowLimit"/> rows.</param>
internal sealed record RowSample(long Threshold, ImmutableArray<SampledRow> Rows)
{
    /// <summary>A set of sampled rows fits in the bits of a <see cref="ulong"/>.</summary>
    public const int RowLimit = 64;

    private const int FixedBytes = 2 * sizeof(ulong);

    /// <summary>The share of the table's bytes that each row stands for.</summary>
    public double[] Shares()
    {
        var total = Rows.Sum(row => (double)Math.Max(row.Bytes, Threshold));
        return [.. Rows.Select(row => Math.Max(row.Bytes, Threshold) / total)];
    }

    public void Write(IBufferWriter<byte> target)
    {
        WriteNumber((ulong)Threshold);
        WriteNumber((ulong)Rows.Length);
        foreach (var row in Rows)
        {
            var span = target.GetSpan(FixedBytes);
            BinaryPrimitives.WriteUInt64LittleEndian(span, row.Prefix);
            BinaryPrimitives.WriteUInt64LittleEndian(span[sizeof(ulong)..], row.Hash);
            target.Advance(FixedBytes);
            WriteNumber((ulong)row.Bytes);
        }

        void WriteNumber(ulong number) => target.Advance(Varint.Write(target.GetSpan(Varint.MaxBytes), number));
    }

    /// <exception cref="InvalidDataException">The bytes were not written by <see cref="Write"/>.</exception>
    public static RowSample Read(ReadOnlySpan<byte> source, ref int at)
    {
        var (threshold, count) = (Varint.Read(source, ref at), Varint.Read(source, ref at));
        if (threshold > long.MaxValue || count > RowLimit)
            throw new InvalidDataException("the row sample is too large");

        var rows = ImmutableArray.CreateBuilder<SampledRow>((int)count);
        while (rows.Count < rows.Capacity)
        {
            if (source.Length - at < FixedBytes)
                throw new InvalidDataException("the row sample is truncated");

            var prefix = BinaryPrimitives.ReadUInt64LittleEndian(source[at..]);
            var hash = BinaryPrimitives.ReadUInt64LittleEndian(source[(at + sizeof(ulong))..]);
            at += FixedBytes;
            var bytes = Varint.Read(source, ref at);
            if (bytes is 0 or > int.MaxValue)
                throw new InvalidDataException("a sampled row has an invalid size");
            rows.Add(new SampledRow(prefix, hash, (int)bytes));
        }

        return new RowSample((long)threshold, rows.MoveToImmutable());
    }
}

/// <summary>One row of a <see cref="RowSample"/>.</summary>
/// <param name="Prefix">The key's <see cref="KeyOrder.PrefixOf"/>.</param>
/// <param name="Hash">The key's <see cref="BloomFilter.Hash"/>.</param>
/// <param name="Bytes">The size of the key and value.</param>
internal readonly record struct SampledRow(ulong Prefix, ulong Hash, int Bytes);
