using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Maps a token to one of a node's stores.</summary>
internal static class StoreIndex
{
    /// <summary>The low bits of the token choose the store, so rows stay in their stores when the number of partitions changes.</summary>
    /// <param name="token">The token.</param>
    /// <param name="stores">The node's store count, a power of two.</param>
    public static int Of(Token token, int stores) => (int)(token.Value & (ulong)(stores - 1));

    /// <summary>The index of the event loop that runs a token's store, and with it the token's coordinator and router.</summary>
    public static int LoopOf(Token token, int stores, int loops) => Of(token, stores) % loops;
}
