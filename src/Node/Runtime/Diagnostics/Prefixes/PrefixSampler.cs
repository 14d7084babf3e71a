using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Asks a member to sample some of its partitions, in a ring with <paramref name="PartitionCount"/> of them.</summary>
internal sealed record PrefixQuestion(byte[] Prefix, byte[] Delimiters, int[] Partitions, int PartitionCount);

/// <summary>One member's estimates for its partitions.</summary>
internal sealed record PrefixSample(double Share, RowSum Total, ChildSum[] Children, double InternalBytes);

/// <summary>Estimates the children of a prefix from one node's stores. It reads the disk on the calling thread, and is used once.</summary>
/// <remarks>
/// Rows are stored in hash order, so the start of a partition is a fair sample of it. Every partition is read equally far, because a large
/// collection keeps all its pages in one. The sample grows in passes for as long as the time allows.
/// </remarks>
/// <param name="question">The prefix and the partitions.</param>
/// <param name="scan">Reads the rows of a token range, in any order.</param>
/// <param name="time">The clock, for the time limit and for expiration.</param>
internal sealed class PrefixSampler(PrefixQuestion question, Func<TokenRange, IEnumerable<StorageRow>> scan, TimeProvider time)
{
    /// <summary>A partition is read in this many equal slices. With a terabyte on a node, the first pass reads a megabyte.</summary>
    private const long Slices = 1 << 20;
    private const int ReportedChildren = 200;

    /// <summary>The most anchors to look up. Beyond that, collections are sampled in proportion to their size.</summary>
    private const int LookupLimit = 1_024;

    /// <summary>Sampling ends once it has seen this many collections, which bounds its memory.</summary>
    private const int CollectionLimit = 50_000;

    private readonly PrefixTally _tally = new(question.Prefix, question.Delimiters);
    private readonly Dictionary<Guid, RowSum> _pages = [];
    private readonly long _now = time.GetUtcNow().ToUnixTimeMilliseconds();
    private long _slicesRead;
    private long _bytesRead;
    private double _internalBytes;

    /// <summary>Reads a sample for about this long, or all rows if that is faster.</summary>
    public void Read(TimeSpan budget)
    {
        var startedAt = time.GetTimestamp();
        var next = 1L;
        while (next > 0 && _pages.Count < CollectionLimit)
        {
            var passStartedAt = time.GetTimestamp();
            foreach (var partition in question.Partitions)
            {
                foreach (var row in scan(RangeOf(partition, next))) Add(RowKey.KeyOf(row.Key).Span, row.Value.Span);
            }

            _slicesRead += next;
            next = NextPass(next, time.GetElapsedTime(passStartedAt), budget - time.GetElapsedTime(startedAt));
        }
    }

    /// <summary>Adds the sampled pages to the keys of their collections, and returns the estimates.</summary>
    /// <param name="keyOf">Returns the key of a collection; null if it is unknown.</param>
    public async Task<PrefixSample> EstimateAsync(Func<Guid, Task<byte[]?>> keyOf)
    {
        foreach (var chunk in CollectionsToLookUp().Chunk(128))
        {
            var keys = await Task.WhenAll(chunk.Select(collection => keyOf(collection.Key))).ConfigureAwait(false);
            foreach (var (key, (_, pages)) in keys.Zip(chunk))
            {
                if (key is null) _internalBytes += pages.Bytes;
                else _tally.Add(key, pages with { Collections = 1 });
            }
        }

        var share = (double)_slicesRead / Slices;
        var children = _tally.Largest(ReportedChildren).Select(child => child with { Sum = child.Sum.Estimate(share) });
        return new PrefixSample(share, _tally.Total.Estimate(share), [.. children], _internalBytes / share);
    }

    /// <summary>The slices of the next pass; 0 to stop.</summary>
    private long NextPass(long latest, TimeSpan took, TimeSpan left)
    {
        // A small pass consists of seeks, so its duration says nothing about a larger one.
        const long SmallBytes = 256 * 1024;
        if (_bytesRead < SmallBytes) return Math.Min(Slices - _slicesRead, (_bytesRead < SmallBytes / 8 ? 63 : 7) * _slicesRead);
        var affordable = (long)Math.Clamp(0.8 * latest * left.Ticks / Math.Max(1, took.Ticks), 0, 4 * _slicesRead);
        return affordable < _slicesRead / 8 ? 0 : Math.Min(Slices - _slicesRead, affordable);
    }

    private TokenRange RangeOf(int partition, long slices)
    {
        var sliceTokens = (ulong.MaxValue / (ulong)(question.PartitionCount * Slices)) + 1;
        var first = (ulong)((partition * Slices) + _slicesRead) * sliceTokens;
        return new TokenRange(new Token(first), new Token(unchecked(first + ((ulong)slices * sliceTokens) - 1)));
    }

    private void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> record)
    {
        var bytes = key.Length + record.Length;
        _bytesRead += bytes;
        if (!ReservedKeys.IsInternal(key))
        {
            if (_tally.Covers(key)) _tally.Add(key, RowSum.Of(bytes, isKey: HasValue(record)));
        }
        else if (CollectionKeys.Parse(key) is var (id, _) && HasValue(record))
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_pages, id, out _) += RowSum.Of(bytes, isKey: false);
        }
        else
        {
            _internalBytes += bytes;
        }
    }

    private bool HasValue(ReadOnlySpan<byte> record) => RecordOutline.Of(record) is { Values: > 0 } outline && outline.LatestExpiry > _now;

    /// <summary>A small collection that is chosen stands for those that were skipped before it.</summary>
    private IEnumerable<KeyValuePair<Guid, RowSum>> CollectionsToLookUp()
    {
        var step = _pages.Count <= LookupLimit ? 0 : _pages.Values.Sum(pages => pages.Bytes) / LookupLimit;
        var skipped = step / 2;
        foreach (var collection in _pages)
        {
            if (collection.Value.Bytes >= step)
            {
                yield return collection;
                continue;
            }

            skipped += collection.Value.Bytes;
            if (skipped < step) continue;
            skipped -= step;
            yield return new(collection.Key, RowSum.Of(step, isKey: false));
        }
    }
}
