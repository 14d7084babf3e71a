using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Counts the application keys on this node under the prefix <c>\0akkakv/</c>. Releases before 0.2.0 accepted writes to them. Thread-safe.
/// </summary>
internal sealed class ReservedPrefixKeys
{
    /// <summary>Counting stops at this number.</summary>
    public const int Limit = 1_000;

    /// <summary>The prefix without the Redis cursors and the keys of transactions, of which there may be many.</summary>
    private static readonly (byte[] From, byte[] Until)[] Ranges =
    [
        ([.. "\0akkakv/"u8], [.. "\0akkakv/redis/cursor/"u8]),
        ([.. "\0akkakv/redis/cursor0"u8], [.. "\0akkakv/txn/"u8]),
        ([.. "\0akkakv/txn0"u8], [.. "\0akkakv0"u8]),
    ];

    private volatile int _count;

    /// <summary>The result of the latest <see cref="Refresh"/>.</summary>
    public int Count => _count;

    /// <summary>Counts again, unless an index is incomplete. Reads from disk on the calling thread.</summary>
    public void Refresh(ImmutableArray<KeyIndex> indexes)
    {
        var count = 0;
        foreach (var (index, (from, until)) in indexes.SelectMany(_ => Ranges, (index, range) => (index, range)))
        {
            for (ReadOnlyMemory<byte> next = from; count < Limit;)
            {
                var scan = new ReplicaKeyScan(next, until, Limit, ReplicaKeyScan.MaximumBytes);
                if (index.Read(scan) is not { } page) return;
                count += page.Keys.Count(key => !ReservedKeys.IsInternal(key.Span));
                if (page.IsEnd) break;
                next = page.EndIn(scan);
            }
        }

        _count = Math.Min(count, Limit);
    }
}
