using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Multi-key reads and scans.</summary>
internal static class BulkRead
{
    /// <summary>Reads the keys and returns those that have a value.</summary>
    /// <exception cref="AkkaKvException">A key could not be read.</exception>
    public static async Task<IReadOnlyDictionary<string, T>> GetAsync<T>(
        IAkkaKvClient client, IEnumerable<string> keys, AkkaKvReadOptions? options, CancellationToken cancellationToken)
    {
        var values = new Dictionary<string, T>(StringComparer.Ordinal);
        foreach (var some in keys.Distinct(StringComparer.Ordinal).Chunk(MultiRequest.MaximumEntries))
        {
            var gets = new MultiGet([.. some.Select(key => RequestBuilder.Get(KeyText.ToBytes(key), options, omitsMetadata: true))]);
            var response = await client.SendAsync(gets, cancellationToken).ConfigureAwait(false);
            if (response is not MultiReply replies) throw RequestBuilder.ExceptionOf((RequestFailure)response, null);
            foreach (var (key, get, reply) in some.Zip(gets.Gets, replies.Replies))
            {
                // A multi-key response has a size limit. Read any value that did not fit separately.
                var alone = reply is AnswerTooLarge ? await client.SendAsync(get, cancellationToken).ConfigureAwait(false) : reply;
                if (alone is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, get);
                if (alone is Found found) values.Add(key, new DecodedSiblings<T>(get.Key, found, client.Options.Serializer).Resolve());
            }
        }

        return values;
    }

    /// <summary>Streams the entries of a scan, page by page.</summary>
    /// <exception cref="AkkaKvException">A page could not be read.</exception>
    public static async IAsyncEnumerable<AkkaKvEntry<T>> ScanAsync<T>(
        IAkkaKvClient client, string prefix, AkkaKvReadOptions? options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var scan = new Scan { Prefix = KeyText.ToBytes(prefix), Timeout = options?.Timeout };
        do
        {
            var reply = await RetryingRequest.ReadPageAsync(client, scan, isFirst: scan.Cursor.IsEmpty, cancellationToken)
                .ConfigureAwait(false);
            if (reply is not ScanPage page) throw RequestBuilder.ExceptionOf((RequestFailure)reply, null);
            foreach (var row in page.Rows)
                yield return new AkkaKvEntry<T>(row.Key, row.Row, client.Options.Serializer, decodesOnUse: true);
            scan = scan with { Cursor = page.Cursor };
        }
        while (!scan.Cursor.IsEmpty);
    }
}
