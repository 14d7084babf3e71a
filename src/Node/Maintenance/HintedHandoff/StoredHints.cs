using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The hints in a node's stores. Reads the disk on the calling thread.</summary>
/// <param name="stores">The node's stores, selected by a token's low bits.</param>
/// <param name="settle">Sends requests to the stores of their keys.</param>
internal sealed class StoredHints(
    ImmutableArray<IStorageEngine> stores, Func<IReadOnlyList<RemoveHintRequest>, CancellationToken, Task<ReplicaReply[]>> settle)
    : IHintSide
{
    private readonly StoreRows _records = new(stores);

    /// <summary>The number of further records whose disk reads start before a record is read.</summary>
    public int ReadAhead { get; init; }

    /// <inheritdoc/>
    public Task<HintPage> ReadAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld,
        CancellationToken cancellation)
    {
        try
        {
            return Task.FromResult(Read(from, until, limitRows, limitBytes, isWithheld));
        }
        catch (Exception e)
        {
            throw new RefusalException(new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
        }
    }

    /// <inheritdoc/>
    public Task<ReplicaReply[]> SettleAsync(IReadOnlyList<RemoveHintRequest> removals, CancellationToken cancellation) =>
        settle(removals, cancellation);

    private HintPage Read(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld)
    {
        var hints = ImmutableArray.CreateBuilder<HintedRecord>();
        var bytes = 0;
        foreach (var group in Scan(from, until, isWithheld).Chunk(ReadAhead + 1))
        {
            foreach (var later in group.Skip(1)) Prefetch(later.Key);
            foreach (var (rowKey, key, hint) in group)
            {
                if (hints.Count == limitRows || bytes >= limitBytes) return new HintPage(hints.ToImmutable(), rowKey);
                // Read the record after the hint, so that it is at least as new as the hint.
                var hinted = ReadRecord(key, hint);
                hints.Add(hinted);
                bytes += key.Length + hinted.Record.Length;
            }
        }

        return new HintPage(hints.ToImmutable(), default);
    }

    private IEnumerable<(ReadOnlyMemory<byte> RowKey, ReadOnlyMemory<byte> Key, HintValue Hint)> Scan(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, Func<Token, bool> isWithheld)
    {
        foreach (var row in StoreScan.Of(stores, from, until))
        {
            if (!HintRow.TryRead(row.Key, out _, out var token, out var key) || key.IsEmpty) continue;
            if (HintRow.TryReadValue(row.Value.Span, out var hint) && !isWithheld(token)) yield return (row.Key, key, hint);
        }
    }

    /// <summary>On Linux, a lookup that misses the page cache starts the disk read.</summary>
    private void Prefetch(ReadOnlyMemory<byte> key)
    {
        try
        {
            stores[StoreIndex.Of(Token.Of(key.Span), stores.Length)].TryGetFromMemory(RowKey.Of(key.Span), out _);
        }
        catch (Exception e) when (e is StorageException or IOException)
        {
            // The read itself reports the error.
        }
    }

    private HintedRecord ReadRecord(ReadOnlyMemory<byte> key, HintValue hint)
    {
        try
        {
            var record = _records.Get(RowKey.Of(key.Span)) ?? default;
            return new HintedRecord(key, hint.RecordHash, record.IsEmpty ? 0 : RecordCodec.Decode(record).Hash(key.Span), record);
        }
        catch (Exception e) when (e is InvalidDataException or StorageException or IOException)
        {
            return new HintedRecord(key, hint.RecordHash, 0, default) { Error = e.Message };
        }
    }
}
