using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Which of a node's stores holds the keys of a token.</summary>
internal static class StoreIndex
{
    /// <summary>The low bits of the token choose the store, so rows stay in their stores when the number of partitions changes.</summary>
    /// <param name="token">The token.</param>
    /// <param name="stores">How many stores the node has: a power of two.</param>
    public static int Of(Token token, int stores) => (int)(token.Value & (ulong)(stores - 1));
}
