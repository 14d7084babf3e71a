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
        foreach (var row in StoreScan.Of(stores, from, until))
        {
            if (!HintRow.TryRead(row.Key, out _, out var token, out var key) || key.IsEmpty) continue;
            if (!HintRow.TryReadValue(row.Value.Span, out var hint)) continue;
            if (isWithheld(token)) continue;
            if (hints.Count == limitRows || bytes >= limitBytes) return new HintPage(hints.ToImmutable(), row.Key);
            // Read the record after the hint, so that it is at least as new as the hint.
            var hinted = ReadRecord(key, hint);
            hints.Add(hinted);
            bytes += key.Length + hinted.Record.Length;
        }

        return new HintPage(hints.ToImmutable(), default);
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
