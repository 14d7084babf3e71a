using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Injects the run's planted bug by altering a replica's requests or disk writes.</summary>
internal sealed class BuggyStorage(SimNode node) : SimStorage(node)
{
    /// <summary>The previous rows of each batch that is readable but not yet durable, in commit order.</summary>
    private readonly Queue<List<KeyValuePair<byte[], Row?>>> _early = new();

    public override void Crash()
    {
        base.Crash();
        foreach (var (key, before) in _early.Reverse().SelectMany(batch => batch)) Node.Disk.Write(key, before);
    }

    protected override ReplicaRequest Asked(ReplicaRequest request)
    {
        switch (Simulation.Bug)
        {
            case PlantedBug.DotForgotten when request is AssignDotRequest dotRequest && Simulation.Chance.Of(0.1):
                Node.Disk.Write(RowKey.Of(dotRequest.Key.Span), null);
                return request;
            case PlantedBug.BlindWriteSupersedesNothing when request is AssignDotRequest dotRequest:
                return dotRequest with { SupersedesLocalVersions = false };
            case PlantedBug.ContextSupersedesAll when request is AssignDotRequest dotRequest:
                return dotRequest with { SupersedesLocalVersions = true };
            case PlantedBug.PutEndsWhatItHasNotSeen when request is AssignDotRequest dotRequest:
                return dotRequest with { SupersedesLocalVersions = dotRequest.SupersedesLocalVersions || dotRequest.KeepsSiblings };
            case PlantedBug.HintRemovedForAnotherVersion when request is RemoveHintRequest settle:
                return settle with { HintHash = Hints.HashOf(settle.Target, Token.Of(settle.Key.Span)) ?? settle.HintHash };
            case PlantedBug.HintRemovedForAnotherVersion when request is HintSettled settled:
                return new RemoveHintRequest(settled.Key, settled.Target, Hints.HashOf(settled.Target, Token.Of(settled.Key.Span)) ?? settled.RecordHash, settled.RecordHash);
            case PlantedBug.UnseenNotTold when request is ReplicaStore store:
                return store with { AsksForUnseen = false };
            case PlantedBug.CoordinatorKeepsNoHint when request is StoreHintsRequest keep:
                return keep with { Targets = [] };
            case PlantedBug.OverdueAttemptAccepted when request is AssignDotRequest dotRequest:
                return dotRequest with { ProtectedSince = long.MaxValue };
            case PlantedBug.RetryMarkIgnored when request is AssignDotRequest dotRequest && FindsSiblingsOfItsHedge(dotRequest):
                return dotRequest with
                {
                    Write = dotRequest.Write with { WriteId = new WriteId(Simulation.Chance.Guid(), 1) },
                    ProtectedSince = long.MaxValue,
                };
            default:
                return request;
        }
    }

    private bool FindsSiblingsOfItsHedge(AssignDotRequest request) =>
        request is { SupersedesAcknowledgedWrites: true, Write.WriteId: { IsRetry: false } id }
        && Node.Disk.RowOf(RowKey.Of(request.Key.Span))?.Record.Siblings is { Length: > 1 } siblings
        && siblings.Any(sibling => sibling.WriteId == id.AsRetry());

    protected override void Write(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, Action synced)
    {
        switch (Simulation.Bug)
        {
            case PlantedBug.AcknowledgedAndDropped when Simulation.Chance.Of(0.1):
                Node.Later(10, synced);
                break;
            case PlantedBug.AcknowledgedBeforeSync:
            case PlantedBug.PromiseToldBeforeSync when rows.All(IsPromise):
            case PlantedBug.ConsentToldBeforeSync when !rows.All(IsPromise):
                Show(rows, () => { });
                Node.Later(10, synced);
                break;
            case PlantedBug.ShownBeforeSync:
                Show(rows, synced);
                break;
            case PlantedBug.StaleCacheEntry when Simulation.Chance.Of(0.1):
                WriteWithoutUpdatingCache(rows, synced);
                break;
            case PlantedBug.SiblingsDropped:
                base.Write([.. rows.Select(row => new KeyValuePair<byte[], Row?>(row.Key, WithoutSiblings(row)))], synced);
                break;
            default:
                base.Write(rows, synced);
                break;
        }
    }

    private void WriteWithoutUpdatingCache(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, Action synced)
    {
        var before = rows.Where(row => RowKey.IsRecord(row.Key)).Select(row => (Id: RowId.FromRowKey(row.Key), Row: Node.Disk.RowOf(row.Key))).ToList();
        base.Write(rows, () =>
        {
            synced();
            foreach (var (id, row) in before.Where(old => old.Row is not null)) Node.Disk.Cache!.Put(id, row!.Value, RowDigest.Of(row.Value, id.Key.Span));
        });
    }

    /// <summary>Makes rows readable immediately and durable later.</summary>
    private void Show(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, Action synced)
    {
        _early.Enqueue([.. rows.DistinctBy(row => row.Key, RowKeyComparer.Instance).Select(row => new KeyValuePair<byte[], Row?>(row.Key, Node.Disk.RowOf(row.Key)))]);
        foreach (var (key, row) in rows) Node.Disk.Persist(key, row);
        base.Write([], () =>
        {
            _early.Dequeue();
            synced();
        });
    }

    /// <summary>True for a strong key's record that promises a new ballot without accepting a value.</summary>
    private static bool IsPromise(KeyValuePair<byte[], Row?> row) =>
        row.Value is { } value && RegisterCodec.BallotsOf(value.Value) is var (promised, accepted)
        && !new RegisterRecord(promised, accepted, new Register()).HasSuccessorPromise;

    private static Row? WithoutSiblings(KeyValuePair<byte[], Row?> row) =>
        row.Value is { } value && RowKey.IsRecord(row.Key) && value.Record is { Siblings.Length: > 1 } record
            ? new Row(RecordCodec.Encode(new Record(record.Vector, [record.Siblings.MaxBy(sibling => sibling.Timestamp)!])), value.Known)
            : row.Value;
}
