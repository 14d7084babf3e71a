using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The copies of the hidden keys that all transactions would otherwise depend on.</summary>
/// <param name="count">The number of copies of each key; a power of two above 1.</param>
internal sealed class GlobalKeyCopies(int count)
{
    /// <summary>The count is part of the stored format.</summary>
    public static GlobalKeyCopies Default { get; } = new(256);

    /// <summary>The <see cref="SnapshotFlags"/>.</summary>
    public KeyCopies Snapshot { get; } = new(TransactionKeys.Snapshot, count);

    public KeyCopies Enabled { get; } = new(TransactionKeys.Enabled, count);

    public KeyCopies LargeActivity { get; } = new(TransactionKeys.LargeActivity, count);
}

/// <summary>Names one copy of a hidden key in each equal slice of the tokens. The names do not depend on the ring. Immutable.</summary>
internal sealed class KeyCopies
{
    public KeyCopies(ReadOnlyMemory<byte> original, int count)
    {
        Invariant.Assert(count > 1 && BitOperations.IsPow2(count));
        byte[] prefix = [.. original.Span, (byte)'/'];
        var shift = 64 - BitOperations.Log2((uint)count);
        var keys = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(count);
        var filledSlices = new HashSet<ulong>();
        for (var number = 0; keys.Count < count; number++)
        {
            var key = KeySearch.Numbered(prefix, number);
            if (filledSlices.Add(Token.Of(key).Value >> shift)) keys.Add(key);
        }

        All = keys.MoveToImmutable();
    }

    public ImmutableArray<ReadOnlyMemory<byte>> All { get; }

    /// <summary>The first copy that is expected to have a majority, or else any.</summary>
    public ReadOnlyMemory<byte> FindAvailable(IClusterClient cluster) => All.FirstOrDefault(key => !cluster.ExpectsOutage(key), All[0]);

    /// <summary>A copy with the same owners as a token. If a large ring has none, any that is available.</summary>
    public ReadOnlyMemory<byte> FindNear(Token token, IClusterClient cluster)
    {
        var sets = cluster.Ring!.OwnerSets;
        var wanted = sets.Of(token);
        foreach (var key in All)
        {
            if (sets.Of(key) == wanted) return key;
        }

        return FindAvailable(cluster);
    }
}
