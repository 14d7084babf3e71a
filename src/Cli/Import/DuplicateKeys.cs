using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>Finds the records that would overwrite an earlier one: they have its key, but another value.</summary>
/// <remarks>
/// The first <paramref name="capacity"/> keys stay in memory, so their duplicates are found at once. The hashes of later records go to
/// temporary files, and are compared by <see cref="FindRemaining"/>, one file at a time.
/// </remarks>
internal sealed class DuplicateKeys(int capacity = 1_000_000) : IDisposable
{
    private const int Buckets = 128;
    private const int BucketMemoryBytes = 64 * 1024;

    private readonly Dictionary<UInt128, ulong> _values = [];
    private readonly SpillStream?[] _buckets = new SpillStream?[Buckets];

    public long Count { get; private set; }

    /// <summary>The line of the first duplicate that was found.</summary>
    public long? FirstLine { get; private set; }

    /// <summary>Returns true if the row is known to be a duplicate.</summary>
    /// <param name="line">The row's line.</param>
    /// <param name="row">The row.</param>
    /// <param name="isWhole">False if more parts follow, so that an equal row may still begin another value.</param>
    public bool Observe(long line, KvRow row, bool isWhole = true)
    {
        var seen = new Observation(XxHash128.HashToUInt128(row.Key), isWhole ? HashOf(row.Versions) : (ulong)line, line);
        if (_values.Count < capacity || _values.ContainsKey(seen.Key)) return Compare(seen);
        var bucket = _buckets[(int)(seen.Key % Buckets)] ??= new SpillStream(memoryLimitBytes: BucketMemoryBytes);
        bucket.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<Observation>(in seen)));
        return false;
    }

    /// <summary>Counts the duplicates among the keys that did not fit in memory. It must follow the last <see cref="Observe"/>.</summary>
    public void FindRemaining()
    {
        var seen = default(Observation);
        var bytes = MemoryMarshal.AsBytes(new Span<Observation>(ref seen));
        foreach (var bucket in _buckets.OfType<SpillStream>())
        {
            _values.Clear();
            bucket.Position = 0;
            while (bucket.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length) Compare(seen);
        }
    }

    public void Dispose()
    {
        foreach (var bucket in _buckets) bucket?.Dispose();
    }

    private static ulong HashOf(IEnumerable<KvVersion> versions)
    {
        var hash = 0UL;
        foreach (var version in versions)
        {
            // A time that was computed from a TTL differs between equal records.
            var expiry = version.IsExpiryRelative ? -1 : version.ExpiresAt?.UtcTicks ?? 0;
            hash = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(version.ContentType ?? ""), (long)hash ^ expiry);
            hash = XxHash3.HashToUInt64(version.Value, (long)hash);
        }

        return hash;
    }

    private bool Compare(Observation seen)
    {
        if (_values.TryAdd(seen.Key, seen.Value) || _values[seen.Key] == seen.Value) return false;
        Count++;
        FirstLine ??= seen.Line;
        return true;
    }

    private readonly record struct Observation(UInt128 Key, ulong Value, long Line);
}
