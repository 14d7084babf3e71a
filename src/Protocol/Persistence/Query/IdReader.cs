using System.Runtime.CompilerServices;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Finds persistence IDs by scanning the cluster's keys. There is no ID index, so this adds no cost to writes.</summary>
internal sealed class IdReader(PersistenceRequests requests, PersistenceSettings settings)
{
    /// <summary>Returns each persistence ID once, in no particular order. Keeps all IDs in memory.</summary>
    /// <param name="refresh">How often to scan for new ones; null to end after one scan.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<string> ReadAsync(TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var prefix = UnicodeText.ToUtf8($"{settings.KeyPrefix}journal/");
        var known = new HashSet<string>(StringComparer.Ordinal);
        while (true)
        {
            // Finish the scan before emitting: a slow consumer must not see IDs that were created after it received the first one.
            var added = new List<string>();
            ReadOnlyMemory<byte> cursor = default;
            do
            {
                var page = await requests.ScanAsync(prefix, cursor, requests.Begin(cancellationToken)).ConfigureAwait(false);
                foreach (var row in page.Rows)
                {
                    // Older releases ignore the prefix and send all keys.
                    if (!row.Key.Span.StartsWith(prefix)) continue;
                    var key = row.Key.Span[prefix.Length..];
                    var id = Encoding.UTF8.GetString(key[..key.LastIndexOf((byte)'/')]);
                    if (known.Add(id)) added.Add(id);
                }

                cursor = page.Cursor;
            }
            while (!cursor.IsEmpty);

            foreach (var id in added) yield return id;
            if (refresh is not { } interval) yield break;
            await requests.WaitAsync(interval, cancellationToken).ConfigureAwait(false);
        }
    }
}
