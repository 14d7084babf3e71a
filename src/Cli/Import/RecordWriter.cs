using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Writes a record as it was exported, restoring multiple versions as siblings. The first write returns a context that covers the key's
/// existing versions. Each version is then written with that context, so it replaces the old data but not its siblings.
/// </summary>
internal sealed class RecordWriter
{
    private readonly KvClient _client;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;

    public RecordWriter(KvClient client, TimeSpan timeout, TimeProvider time) => (_client, _timeout, _time) = (client, timeout, time);

    /// <param name="row">The record.</param>
    /// <param name="onLoss">Called before any write with a description of each part that cannot be written. It may throw.</param>
    /// <param name="cancellationToken">Cancels the remaining writes.</param>
    /// <returns>The first failure or the last response; null if all values have expired.</returns>
    public async Task<KvResponse?> WriteAsync(KvRow row, Action<string> onLoss, CancellationToken cancellationToken)
    {
        if (row.Salvaged is { } salvaged)
            return await _client.SendAsync(salvaged.MergeRequest(row.Key), _timeout, cancellationToken);

        // Treat a value that has expired since the export as a delete, as the cluster does. Writing it would resurrect it.
        var now = _time.GetUtcNow();
        var versions = row.Versions.Select(version => version.ExpiresAt <= now ? version with { Value = null } : version)
            .Select(version => WithValidContentType(version, onLoss)).ToList();
        if (versions.Find(version => version.Value is not null) is not { } first)
            return null;
        var response = await SendAsync(row.Key, first, null, now, cancellationToken);
        if (versions.Count == 1 || !response.IsSuccess)
            return response;

        // Write deletes first, because last-write-wins keeps only the last write.
        var context = response.Context;
        foreach (var version in versions.OrderBy(version => version.Value is not null))
        {
            response = await SendAsync(row.Key, version, context, now, cancellationToken);
            if (!response.IsSuccess)
                return response;
        }

        return response;
    }

    /// <summary>Drops a content type that HTTP cannot carry; earlier releases accepted such types.</summary>
    private static KvVersion WithValidContentType(KvVersion version, Action<string> onLoss)
    {
        if (version is not { Value: not null, ContentType: { } type } || ContentTypeLimits.IsCarriedByHttp(type))
            return version;
        onLoss($"the value loses its content type '{type}', which is not a valid HTTP header value");
        return version with { ContentType = null };
    }

    private Task<KvResponse> SendAsync(
        byte[] key, KvVersion version, string? context, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var conditions = new WriteConditions(Context: context);
        var request = version.Value is null ? KvRequest.Delete(key, quorum: null, conditions)
            : version.IsPart ? KvRequest.WriteElements(key, version, version.ExpiresAt - now)
            : KvRequest.Put(key, version.Value, version.ContentType, conditions: conditions, timeToLive: version.ExpiresAt - now);
        if (version is { Value: not null, ExpiresAt: { } end, IsExpiryRelative: false })
            request = request.ExpiringAt(end);
        return _client.SendAsync(request, _timeout, cancellationToken);
    }
}
