using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Supplies <see cref="CausalContext.OfMissingKey"/> where a read that found nothing has left the context empty.</summary>
internal static class MissingKeyContext
{
    /// <summary>The context of a 404 response. A coordinator of an earlier release returns none for a key without a record.</summary>
    public static ReadOnlyMemory<byte> ForRead(HttpContext http, ReadOnlyMemory<byte> key, NotFound response) =>
        response.Context.IsEmpty ? Of(http, key) : response.Context;

    /// <summary>
    /// The context of a put or delete whose context is present but empty. The writer has seen no value, unless its condition names one.
    /// </summary>
    public static ReadOnlyMemory<byte> ForWrite(HttpContext http, ReadOnlyMemory<byte> key, WriteCondition condition) =>
        condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists ? Of(http, key) : default;

    private static ReadOnlyMemory<byte> Of(HttpContext http, ReadOnlyMemory<byte> key)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var ring = node.Context.Ring ?? throw new BadHttpInput(HttpDoor.WaitingForRing(node));
        return ring.ContextCodec.Seal(CausalContext.OfMissingKey(Token.Of(key.Span)));
    }
}
