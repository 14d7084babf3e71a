using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Compares collections by their elements, which a node cannot do because a chunk has only their heads.</summary>
/// <remarks>It reads the backup once for the heads, and once for each level of the highest tree. It holds no page in memory.</remarks>
internal sealed class CollectionComparer(BackupChain chain, RestoreApi api)
{
    private const int ConcurrentRequests = 4;

    /// <summary>Returns the totals without <see cref="RestoreTotals.Undecided"/> keys.</summary>
    public async Task<RestoreTotals> DecideAsync(RestoreTotals totals, CancellationToken cancellation)
    {
        if (totals.Undecided.IsEmpty) return totals;
        var digests = await ReadHeadsAsync([.. totals.Undecided], cancellation);
        await ReadPagesAsync(digests.Values, cancellation);
        var equal = ImmutableHashSet<string>.Empty;
        var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentRequests, CancellationToken = cancellation };
        await Parallel.ForEachAsync(digests, options, async (backup, token) =>
        {
            if (await ReadClusterDigestAsync(backup.Key, token) == backup.Value.Sum)
                ImmutableInterlocked.Update(ref equal, keys => keys.Add(backup.Key));
        });
        return totals.Decided(equal);
    }

    private IAsyncEnumerable<BackupRow> ReadRowsAsync(CancellationToken cancellation) =>
        chain.ReadAsync(0, ulong.MaxValue, cancellation).SelectMany(entry => entry.Rows);

    private async Task<Dictionary<string, CollectionDigest>> ReadHeadsAsync(HashSet<string> keys, CancellationToken cancellation)
    {
        var digests = new Dictionary<string, CollectionDigest>();
        await foreach (var row in ReadRowsAsync(cancellation))
        {
            var key = Convert.ToBase64String(row.Key.Span);
            if (!keys.Contains(key) || RecordCodec.Decode(row.Record).Versions is not [var head]) continue;
            if (CollectionDigest.Start(head.Value, head.ContentType) is { } digest) digests.Add(key, digest);
        }

        return digests;
    }

    /// <summary>A page that the backup lacks is left out of the digest, so that its collection counts as different.</summary>
    private async Task ReadPagesAsync(IReadOnlyCollection<CollectionDigest> digests, CancellationToken cancellation)
    {
        while (true)
        {
            var wanted = new Dictionary<(Guid Id, long Number), (CollectionDigest Digest, PendingPage Page)>();
            foreach (var digest in digests)
            {
                foreach (var page in digest.TakePending()) wanted[(digest.Id, page.Child.Link.Number)] = (digest, page);
            }

            if (wanted.Count == 0) return;
            await foreach (var row in ReadRowsAsync(cancellation))
            {
                if (!row.Key.Span.StartsWith(CollectionKeys.PagePrefix) || CollectionKeys.Parse(row.Key.Span) is not { } name) continue;
                if (wanted.TryGetValue(name, out var owner) && RecordCodec.Decode(row.Record).Versions is [{ IsTombstone: false } page])
                    owner.Digest.Add(owner.Page, new TreePage(page.Value));
            }
        }
    }

    /// <summary>Returns null if the collection changes meanwhile or cannot be read. It then remains a conflict.</summary>
    private async Task<ulong?> ReadClusterDigestAsync(string key64, CancellationToken cancellation)
    {
        var sum = 0UL;
        RestoreDigestResponse? previous = null;
        try
        {
            do
            {
                var step = await api.DigestAsync(key64, previous?.Next ?? 0, cancellation);
                if (previous is not null && step.Version != previous.Version) return null;
                sum += ulong.Parse(step.Sum, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
                previous = step;
            }
            while (previous.Next != 0);
            return sum;
        }
        catch (CliException e) when (e.ExitCode != ExitCode.Unavailable)
        {
            return null;
        }
    }
}
