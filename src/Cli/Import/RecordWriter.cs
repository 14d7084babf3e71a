using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Writes a record as it was exported. Several versions of a key become siblings again. The first write returns a context that covers everything in
/// the cluster. Then each version is written with this context, so that it replaces what was there before, but none of the other versions.
/// </summary>
internal sealed class RecordWriter
{
    private readonly KvClient _client;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;

    public RecordWriter(KvClient client, TimeSpan timeout, TimeProvider time) => (_client, _timeout, _time) = (client, timeout, time);

    /// <param name="row">The record.</param>
    /// <param name="onLoss">Called with a description of each part that cannot be written.</param>
    /// <param name="cancellationToken">Stops between writes.</param>
    /// <returns>The first failure, else the last answer; null if there is nothing to write, because all values have expired.</returns>
    public async Task<KvResponse?> WriteAsync(KvRow row, Action<string> onLoss, CancellationToken cancellationToken)
    {
        // A value that has expired since the export is treated as a delete, as in the cluster. Writing it would bring it back.
        var now = _time.GetUtcNow();
        var versions = row.Versions.Select(version => version.ExpiresAt <= now ? version with { Value = null } : version)
            .Select(version => Carried(version, onLoss)).ToList();
        if (versions.Find(version => version.Value is not null) is not { } first)
            return null;
        var answer = await SendAsync(row.Key, first, null, now, cancellationToken);
        if (versions.Count == 1 || !answer.IsSuccess)
            return answer;

        // Deletes go first, because with last-write-wins the last write is what remains.
        var context = answer.Context;
        foreach (var version in versions.OrderBy(version => version.Value is not null))
        {
            answer = await SendAsync(row.Key, version, context, now, cancellationToken);
            if (!answer.IsSuccess)
                return answer;
        }

        return answer;
    }

    /// <summary>Drops a content type that HTTP cannot carry; earlier releases accepted such types.</summary>
    private static KvVersion Carried(KvVersion version, Action<string> onLoss)
    {
        if (version is not { Value: not null, ContentType: { } type } || ContentTypeLimits.IsCarriedByHttp(type))
            return version;
        onLoss($"the value is written without its content type '{type}', which is not a valid HTTP header value");
        return version with { ContentType = null };
    }

    private Task<KvResponse> SendAsync(byte[] key, KvVersion version, string? context, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var conditions = new WriteConditions(Context: context);
        var request = version.Value is null
            ? KvRequest.Delete(key, quorum: null, conditions)
            : KvRequest.Put(key, version.Value, version.ContentType, conditions: conditions, timeToLive: version.ExpiresAt - now);
        return _client.SendAsync(request, _timeout, cancellationToken);
    }
}
