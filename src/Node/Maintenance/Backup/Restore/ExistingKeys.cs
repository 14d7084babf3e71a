using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key of a backup that has a value in the cluster.</summary>
/// <param name="Row">The backup's row.</param>
/// <param name="IsConflict">True if restoring the row would change what a read returns.</param>
internal sealed record ExistingKey(ReplicaRow Row, bool IsConflict)
{
    public ReadOnlyMemory<byte> Key => RowKey.KeyOf(Row.RowKey);

    /// <summary>True for a conflict between collections that may have the same elements in different pages.</summary>
    public bool IsUndecided { get; init; }
}

/// <summary>Finds the keys of a chunk that the cluster already has. Thread-safe.</summary>
/// <param name="owners">Tells which owners are up.</param>
/// <param name="send">Sends requests to replicas.</param>
/// <param name="ask">Sends a client request to this node's router.</param>
internal sealed class ExistingKeys(RestoreOwners owners, SendToReplica send, Func<IProtocolMessage, Task<ClientReply>> ask)
{
    private const int ConcurrentPartitions = 4;

    /// <summary>For each partition. The total stays well below the lowest limit of admission control.</summary>
    private const int ConcurrentReads = 16;

    /// <summary>Reads from all owners if they are up, because a write may have reached only one of them.</summary>
    /// <returns>The keys in token order.</returns>
    /// <exception cref="RestoreException">A key cannot be read.</exception>
    public async Task<IReadOnlyList<ExistingKey>> FindAsync(
        RestoreChunk chunk, Ring ring, byte[] prefix, RestorePacer pacer, CancellationToken cancellation)
    {
        var found = new ConcurrentBag<ExistingKey>();
        await Parallel.ForEachAsync(
            chunk.Rows.GroupBy(row => ring.PartitionOf(TokenOf(row))),
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPartitions, CancellationToken = cancellation },
            async (rows, token) =>
            {
                var holders = owners.Of(ring, rows.Key);
                var readable = ring.OwnerIdsOf(rows.Key).Except(holders.Down);
                if (await IsEmptyAsync(TokenOf(rows.First()), TokenOf(rows.Last()), readable, prefix, token).ConfigureAwait(false)) return;
                var level = LevelOf(ring, holders);
                var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentReads, CancellationToken = token };
                await pacer.ForEachAsync(rows, RestorePacer.SliceKeys, options, (row, _) => ReadAsync(row, level)).ConfigureAwait(false);
            }).ConfigureAwait(false);
        return [.. found.OrderBy(key => TokenOf(key.Row))];

        async ValueTask ReadAsync(ReplicaRow row, Consistency level)
        {
            var read = new Get(RowKey.KeyOf(row.RowKey)) { R = level, IsStrict = true, ReturnsHead = true };
            var reply = await ask(read).ConfigureAwait(false);
            if (reply is RequestFailure failure) throw RestoreException.Of("A key cannot be compared with the backup", failure);
            if (reply is Found current) found.Add(Compare(current.Versions, row, ring));
        }
    }

    /// <summary>The strongest level that the owners which are up can meet.</summary>
    private static Consistency LevelOf(Ring ring, PartitionOwners holders)
    {
        if (holders.Down.Count == 0) return Consistency.All;
        var dataCenters = holders.Up.Select(owner => ring.DataCenterOf(owner)).ToHashSet();
        var isTiebreakerDown = holders.Down.Any(owner => !dataCenters.Contains(ring.DataCenterOf(owner)));
        return dataCenters.Count > 1 && !isTiebreakerDown ? Consistency.EachQuorum : Consistency.Quorum;
    }

    private static ExistingKey Compare(ImmutableArray<VersionedValue> current, ReplicaRow row, Ring ring)
    {
        var backup = RecordCodec.Decode(row.Record).Resolve(ring.Conflicts.Of(RowKey.KeyOf(row.RowKey).Span)).Versions;
        if (IsRestored(current, backup)) return new ExistingKey(row, IsConflict: false);
        var conflict = new ExistingKey(row, IsConflict: true);
        if (current is not [var live] || backup is not [var original]) return conflict;
        if (live.ExpiresAtUnixMilliseconds != original.ExpiresAtUnixMilliseconds) return conflict;

        var left = CollectionDigest.Start(live.Value, live.ContentType);
        var right = CollectionDigest.Start(original.Value, original.ContentType);
        if (left is null || right is null || !left.HasShapeOf(right)) return conflict;
        var hasPages = left.Id != Guid.Empty || right.Id != Guid.Empty;
        return hasPages ? conflict with { IsUndecided = true } : conflict with { IsConflict = left.Sum != right.Sum };
    }

    /// <summary>True if a read has returned what it would return after the backup's versions have been restored.</summary>
    private static bool IsRestored(ImmutableArray<VersionedValue> current, ImmutableArray<Sibling> backup)
    {
        // A read hides siblings that have expired. Only the timestamp distinguishes the remaining version from a client's write that has
        // resolved the siblings to the same value.
        var hasAll = current.Length == backup.Length;
        return current.Where(version => !version.IsDeleted).All(version => backup.Any(original =>
            !original.IsTombstone
            && RestoredValue.Comparable(original.Value, original.ContentType)
                .SequenceEqual(RestoredValue.Comparable(version.Value, version.ContentType))
            && original.ContentType == version.ContentType
            && original.ExpiresAtUnixMilliseconds == version.ExpiresAtUnixMilliseconds
            && (hasAll || original.Timestamp == version.WrittenAt)));
    }

    private static Token TokenOf(ReplicaRow row) => RowKey.TokenOf(row.RowKey.Span);

    /// <summary>True if no owner has a row with the prefix in the range. This saves reading each key of an empty cluster.</summary>
    private async Task<bool> IsEmptyAsync(
        Token first, Token last, IEnumerable<ReplicaId> readable, byte[] prefix, CancellationToken cancellation)
    {
        var scan = new ReplicaScan(RowKey.First(first), RowKey.EndOf(last), LimitRows: 1, LimitBytes: 1)
        {
            KeyPrefix = prefix,
            OmitsValues = true,
        };
        var replies = await Task.WhenAll(readable.Select(owner => send(owner, scan, cancellation))).ConfigureAwait(false);
        return replies.All(reply => reply is ReplicaRows { Rows.IsEmpty: true, IsEnd: true });
    }
}
