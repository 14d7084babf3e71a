using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Serves the strong keys of a <see cref="MultiGet"/> with a <see cref="ReadKeys"/>. Pure.</summary>
internal static class VectorGets
{
    /// <summary>True for a valid read of a strong key. The router reports what is wrong with any other request.</summary>
    public static bool CanServe(ClientRequest request, Ring ring, ReplicaId self) =>
        request is Get
        && ring.Conflicts.IsStrong(request.Key.Span)
        && RequestCheck.Validate(request, valueBytesLimit: 0) is null
        && RequestCheck.ValidateQuorum(request, ring, ring.DataCenterOf(self)) is null;

    /// <summary>The response to one read; null if the key must be read on its own.</summary>
    /// <param name="get">The read.</param>
    /// <param name="register">The key's entry in the <see cref="KeysRead"/>.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <param name="ring">The ring that seals the context.</param>
    public static ClientReply? ReplyTo(Get get, Register? register, long now, Ring ring)
    {
        if (register is null) return null;
        var call = new RegisterCall(get, _ => { }, shown => StrongOperation.ContextOf(ring, Token.Of(get.Key.Span), shown));
        var reply = call.Shown(register, now);
        if (reply is not Found found) return reply;
        // Presenting a collection takes further reads.
        if (!get.ReturnsHead && CollectionAccess.IsHead(found)) return null;
        return get.IsStrict ? found with { IsAgreed = true } : found;
    }
}
