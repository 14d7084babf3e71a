using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Finds persistence IDs by scanning and watching the journal's keys. There is no ID index for writes to maintain.</summary>
internal sealed class IdReader(PersistenceRequests requests, PersistenceSettings settings)
{
    /// <summary>Returns each persistence ID once, in no particular order. Keeps all IDs in memory.</summary>
    /// <param name="refresh">How often to scan for new ones if the watch reports none; null to end after one scan.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<string> ReadAsync(TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var prefix = UnicodeText.ToUtf8($"{settings.KeyPrefix}journal/");
        var known = new ConcurrentDictionary<string, bool>(StringComparer.Ordinal);
        var added = new ConcurrentQueue<string>();
        // The watch starts after the first scan, so it must list the keys again to find those that were added in between.
        var watch = new WatchKeys(prefix) { IsPrefix = true, IncludesExisting = true, OmitsValues = true };
        using var wakeup = new QueryWakeup(requests, watch, item => item is KeyChanged changed && TryAdd(changed.Key), cancellationToken);
        for (var isScanDue = true; ;)
        {
            // Finish the scan before emitting: a slow consumer must not see IDs that were created after it received the first one.
            if (isScanDue) await ScanAsync().ConfigureAwait(false);
            while (added.TryDequeue(out var id)) yield return id;
            if (refresh is not { } interval) yield break;
            isScanDue = !await wakeup.WaitAsync(interval).ConfigureAwait(false);
        }

        async Task ScanAsync()
        {
            ReadOnlyMemory<byte> cursor = default;
            do
            {
                var page = await requests.ScanAsync(prefix, cursor, requests.Begin(cancellationToken)).ConfigureAwait(false);
                foreach (var row in page.Rows) TryAdd(row.Key);
                cursor = page.Cursor;
            }
            while (!cursor.IsEmpty);
        }

        bool TryAdd(ReadOnlyMemory<byte> key)
        {
            var rest = key.Span[prefix.Length..];
            var id = Encoding.UTF8.GetString(rest[..rest.LastIndexOf((byte)'/')]);
            if (!known.TryAdd(id, true)) return false;
            added.Enqueue(id);
            return true;
        }
    }
}
