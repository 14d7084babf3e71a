using System.Collections.Concurrent;
using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Resolves intents for an export without majorities, from the copies of their decision keys. It writes nothing.</summary>
/// <remarks>
/// A transaction decides after all of its intents are committed, and keeps its decision until all of their resolutions are. Owners that
/// hold every committed value therefore show all of its writes or none. Thread-safe.
/// </remarks>
internal sealed class LocalIntents(IExportSource source, Ring ring, ExportRequest request, CancellationToken cancellation)
{
    private readonly ConcurrentDictionary<AttemptId, Task<bool>> _outcomes = new();

    /// <summary>Returns the register of a row that has an intent, as it will be once the intent is resolved.</summary>
    public async Task<Register> ResolveAsync(ReplicaRow row)
    {
        var register = RegisterCodec.Decode(row.Record).Register;
        var attempt = register.Intent!.Attempt;
        var isCommitted = await _outcomes.GetOrAdd(attempt, IsCommittedAsync).ConfigureAwait(false);
        return RegisterIntents.Resolve(new ResolveIntent(RowKey.KeyOf(row.RowKey), attempt, isCommitted), register);
    }

    private async Task<bool> IsCommittedAsync(AttemptId attempt)
    {
        var key = TransactionKeys.Decision(attempt.Decision);
        var partition = ring.PartitionOf(Token.Of(key));
        var owners = ring.MembersAt([.. ring.PartitionAt(partition).Holders])
            .Where(owner => owner.IsPresent && request.Local?.Skips(ring, owner) != true && source.IsReachable(owner.ReplicaId));
        Dictionary<ReplicaId, ReadOnlyMemory<byte>> copies = [];
        foreach (var owner in owners)
        {
            if (await TryReadAsync(owner.ReplicaId, key).ConfigureAwait(false) is { } copy) copies[owner.ReplicaId] = copy;
        }

        request.Local?.RequireCommittedValues(ring, partition, copies.ContainsKey);
        if (copies.Count == 0 && request.Tolerance == ExportTolerance.None)
            throw new ExportException($"No local owner of partition {partition} can be read.");
        var newest = copies.Values.Where(copy => !copy.IsEmpty).Select(RegisterCodec.Decode).MaxBy(record => record.Accepted);
        if (newest is not { Register.IsDeleted: false }) return false;
        var outcome = Wire.Decision.Parser.ParseFrom(newest.Register.Value.Span);
        return outcome.Attempt == attempt.Number && outcome.Keys.Count > 0;
    }

    /// <summary>An unverified disk rejects reads of strong keys, but serves scans.</summary>
    private async Task<ReadOnlyMemory<byte>?> TryReadAsync(ReplicaId owner, byte[] key)
    {
        var reply = await source.AskAsync(owner, new ReplicaRead(key), ring.Epoch, cancellation).ConfigureAwait(false);
        if (reply is ReplicaRecord copy) return copy.Record;
        if (!request.AcceptsUnverifiedDisks || reply is not ReplicaRefusal { Reason: RefusalReason.Unconfirmed }) return null;

        var rowKey = RowKey.Of(key);
        var scan = new ReplicaScan(rowKey, RowKey.After(rowKey), LimitRows: 1, RecordQuery.MaximumLimitBytes);
        if (await source.AskAsync(owner, scan, ring.Epoch, cancellation).ConfigureAwait(false) is not ReplicaRows page) return null;
        return page.Rows.Select(row => row.Record).FirstOrDefault();
    }
}
