using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys whose writes this node forwards because of a recent conflict. Changed on the first loop, and read on any.</summary>
internal sealed class ForwardedKeys(TransactionEnvironment environment, IReadOnlyList<ReadOnlyMemory<byte>> prefixes)
{
    /// <summary>Forwarded writes do not conflict, so only a local one can show that a key is still contended.</summary>
    private const int LifetimeMilliseconds = 10_000;

    private const int Limit = 1_024;

    private readonly ConcurrentDictionary<ReadOnlyMemory<byte>, Token> _groups = new(KeyComparer.Instance);
    private int _count;

    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>
    /// Names the keys that are probably used together: those with the same hash tag, or else with the same text before the last colon.
    /// </summary>
    public static ReadOnlySpan<byte> GroupOf(ReadOnlySpan<byte> name) =>
        name.IndexOf((byte)'{') is >= 0 and var open && name[(open + 1)..].IndexOf((byte)'}') is > 0 and var length
            ? name.Slice(open + 1, length)
            : name[..Math.Max(0, name.LastIndexOf((byte)':'))];

    public void Add(ReadOnlyMemory<byte> key)
    {
        if (_count == Limit || TransactionKeys.Contains(key.Span) || _groups.ContainsKey(key)) return;
        foreach (var prefix in prefixes.Where(prefix => key.Span.StartsWith(prefix.Span)).Take(1))
            environment.Detach(KeepAsync(key.ToArray(), Token.Of([.. prefix.Span, .. GroupOf(key.Span[prefix.Length..])])));
    }

    /// <summary>The token of the group of the first such key that is written; null if there is none.</summary>
    public Token? FindGroup(IEnumerable<KeyUse> uses)
    {
        foreach (var (key, access) in uses)
        {
            if (access != KeyAccess.Read && _groups.TryGetValue(key, out var group)) return group;
        }

        return null;
    }

    private async Task KeepAsync(byte[] key, Token group)
    {
        _groups[key] = group;
        _count++;
        await environment.Cluster.DelayAsync(LifetimeMilliseconds).ConfigureAwait(false);
        _groups.TryRemove(key, out _);
        _count--;
    }
}
