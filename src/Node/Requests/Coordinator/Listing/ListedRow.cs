using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Merges the replicas' records of one key into the row that a listing shows.</summary>
internal static class ListedRow
{
    /// <summary>Returns <see cref="Found"/>, a <see cref="RequestFailure"/>, or null if the key has no value.</summary>
    /// <param name="coordinator">The coordinator.</param>
    /// <param name="ring">The ring under which the records were read.</param>
    /// <param name="key">The key.</param>
    /// <param name="records">The encoded records of the replicas that have one.</param>
    /// <param name="purgeNumber">The lowest purge number under which the replicas were read.</param>
    /// <param name="omitsValues">True to leave the values out.</param>
    public static ClientReply? Of(
        Coordinator coordinator, Ring ring, ReadOnlyMemory<byte> key, List<ReadOnlyMemory<byte>> records, ulong purgeNumber,
        bool omitsValues)
    {
        if (records.Count == 0) return null;
        var now = coordinator.Environment.Time.GetUtcNow();
        if (ring.Conflicts.IsStrong(key.Span)) return Newest(ring, key, records, omitsValues, now);
        var all = records.Select(bytes => RecordCodec.Decode(bytes)).Aggregate(Record.Merge);
        if (omitsValues) all = all.WithoutValues();
        var record = all.Resolve(ring.Conflicts.Of(key.Span));
        if (CoordinatorChecks.ValidateRecord(coordinator.Environment, coordinator.Ring!, record) is { } failure) return failure;
        return record.IsDeletedAt(now)
            ? null
            : Presenter.Found(coordinator.Ring!, Token.Of(key.Span), record, purgeNumber, isSloppy: false, now);
    }

    /// <summary>True if the records of a strong key's quorum show its committed value, so that it needs no consensus round.</summary>
    /// <param name="records">The encoded records of the replicas that have one.</param>
    /// <param name="responses">The number of replicas that responded.</param>
    public static bool IsDecided(List<ReadOnlyMemory<byte>> records, int responses)
    {
        if (records.Count == 0) return true;
        var accepted = RegisterCodec.BallotsOf(records[0]).Accepted;
        return records.Count == responses
            && records.TrueForAll(record => RegisterCodec.BallotsOf(record).Accepted == accepted)
            && RegisterCodec.Decode(records[0]).Register.Intent is not { Changes: > 0 };
    }

    /// <summary>
    /// The newest value of a strong key among the records; null if there is none. A listing runs no consensus round, so it may show a write
    /// in flight that is never committed.
    /// </summary>
    private static Found? Newest(
        Ring ring, ReadOnlyMemory<byte> key, List<ReadOnlyMemory<byte>> records, bool omitsValues, DateTimeOffset now)
    {
        var register = RegisterInheritance.NewestOf([.. records.Select(RegisterCodec.Decode)]).Register;
        // A delete in flight may never be chosen, and the decision would then escape the sweep that precedes a rule change.
        if (register.IsDeleted && TransactionKeys.DecisionOf(key.Span) is not null) return ListedIntents.Placeholder(register);
        if (omitsValues) register = register.WithoutValues();
        if (register.Lease is not null) register = register with { ContentType = Acquire.ListedContentType };
        if (register.Intent is { Changes: > 0 }) return ListedIntents.Placeholder(register);
        var time = now.ToUnixTimeMilliseconds();
        var call = new RegisterCall(new Get(key), _ => { }, held => StrongOperation.ContextOf(ring, Token.Of(key.Span), held));
        return call.Shown(register.At(time), time) as Found;
    }
}
