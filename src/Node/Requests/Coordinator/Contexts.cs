using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A context is a signed version vector that a client receives with a read and sends back with its next request.</summary>
internal static class Contexts
{
    /// <summary>Verifies and decodes a context. Returns null on success, or the failure for the client.</summary>
    public static RequestFailure? Decode(Ring ring, Token key, ReadOnlyMemory<byte> token, out CausalContext context) =>
        ring.ContextCodec.Open(token, key, out context) switch
        {
            ContextVerdict.Genuine => null,
            ContextVerdict.OtherKey => new BadContext("was issued for another key"),
            ContextVerdict.NewerRing => new StaleRing(ring.Document.Epoch),
            _ => new BadContext("is corrupt or was not issued by this cluster"),
        };
}
