using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Finds keys that belong to an event loop.</summary>
internal static class LoopKeys
{
    /// <summary>The names that belong to the loop once they are stored under a prefix.</summary>
    public static IEnumerable<string> Of(NodeParts node, int loop, string prefix = "") => Enumerable.Range(0, 10_000)
        .Select(number => $"key-{number}")
        .Where(name => node.Traffic.LoopOf(Token.Of(Encoding.UTF8.GetBytes(prefix + name))) == loop);
}
