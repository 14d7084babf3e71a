using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Turns merged rows into what a backup with a snapshot stores, which has no transaction state. Pure.</summary>
internal sealed class SnapshotRows(Ring ring, ulong snapshot)
{
    /// <summary>The highest current revision of the converted rows, which their before-images do not show.</summary>
    public ulong HighestRevision { get; private set; }

    /// <summary>The record hash of a row from <see cref="CopyMerge"/>; 0 if a later backup could export that record differently.</summary>
    public static ulong LastingHashOf(ReplicaRow row) =>
        row.Record.IsEmpty || (RecordOutline.Of(row.Record.Span).HasTransactionState && !CopyMerge.IsHidden(row))
            ? 0
            : RangeHashes.HashOf(row).Hash;

    /// <summary>Converts a row from <see cref="CopyMerge"/>. The record is empty if the key needs a linearizable read.</summary>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public ReplicaRow FromMerged(ReplicaRow row)
    {
        if (!RecordOutline.Of(row.Record.Span).HasTransactionState) return row;
        var record = RegisterCodec.Decode(row.Record);
        // A key becomes ordinary only after its committed intents have been resolved.
        if (!ring.Conflicts.IsStrong(RowKey.KeyOf(row.RowKey).Span)) return Encode(row, record, asOf: 0);

        // The outcome does not matter for a lock, or for a transaction that has seen the snapshot and is therefore left out.
        var mayBeIncluded = record.Register.Intent is { Changes: > 0 } intent && (snapshot == 0 || intent.Snapshot != snapshot);
        return mayBeIncluded ? row with { Record = default } : Encode(row, record, snapshot);
    }

    /// <summary>Converts the result of a linearizable read, which has waited for any intent.</summary>
    public ReplicaRow FromRead(ReplicaRow row, Register register)
    {
        // A read does not report a ballot. Any whose round bounds the revision makes a valid record.
        var ballot = new Ballot((register.Revision / RegisterInheritance.RevisionsPerRound) + 1, Proposer: 1);
        return Encode(row, RegisterRecord.Proposed(ballot, register), snapshot);
    }

    private ReplicaRow Encode(ReplicaRow row, RegisterRecord record, ulong asOf)
    {
        HighestRevision = Math.Max(HighestRevision, record.Register.Revision);
        return row with { Record = RegisterCodec.Encode(record with { Register = record.Register.AsOf(asOf) }) };
    }
}
