using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Replaces the empty context of a read that found nothing, because a write without a context supersedes all values.</summary>
internal static class MissingKeyContext
{
    /// <summary>The context of a 404 response, which is never empty.</summary>
    public static ReadOnlyMemory<byte> ForRead(HttpContext http, ReadOnlyMemory<byte> key, NotFound response) =>
        response.Context.IsEmpty ? Of(http, key) : response.Context;

    /// <summary>Gives a context to a put or delete whose context is present but empty.</summary>
    public static async Task<WriteRequest> ResolveAsync(HttpContext http, WriteRequest write) => NeedsContext(write)
        ? WithContext(http, write, await HttpDoor.AskAsync(http, new Get(write.Key), write.Timeout).ConfigureAwait(false))
        : write;

    /// <summary>Gives a context to each write of a request whose context is present but empty.</summary>
    public static async Task<MultiPut> ResolveAsync(
        HttpContext http, IReadOnlyList<(WriteRequest Write, bool HasEmptyContext)> entries, TimeSpan? timeout)
    {
        var writes = entries.Select(entry => entry.Write).ToArray();
        var indexes = Enumerable.Range(0, writes.Length).Where(i => entries[i].HasEmptyContext && NeedsContext(writes[i])).ToList();
        if (indexes.Count > 0)
        {
            var gets = new MultiGet([.. indexes.Select(index => new Get(writes[index].Key))]);
            var reads = await HttpDoor.AskAsync(http, gets, timeout).ConfigureAwait(false) as MultiReply;
            foreach (var (position, index) in indexes.Index()) writes[index] = WithContext(http, writes[index], reads?.Replies[position]);
        }

        return new MultiPut([.. writes]) { Timeout = timeout };
    }

    /// <summary>The other conditions already determine which versions the write replaces.</summary>
    private static bool NeedsContext(WriteRequest write) => write.Condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists;

    /// <summary>
    /// If the key still has no value, the write replaces its deleted and expired versions, which would otherwise become siblings. If it has
    /// one, or if the read failed, the write replaces nothing.
    /// </summary>
    private static WriteRequest WithContext(HttpContext http, WriteRequest write, ClientReply? read) =>
        write with { Context = read is NotFound missing ? ForRead(http, write.Key, missing) : Of(http, write.Key) };

    private static ReadOnlyMemory<byte> Of(HttpContext http, ReadOnlyMemory<byte> key)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var ring = node.RequireRing();
        return ring.ContextCodec.Seal(CausalContext.OfMissingKey(Token.Of(key.Span)));
    }
}
