using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the client's response to a put, delete or update.</summary>
internal static class WriteResponses
{
    public static WriteDone Success(
        Ring ring, in WriteIntent write, DotAssigned assigned, in WriterView view, string warning, Replication replication)
    {
        var context = ring.ContextCodec.Seal(view.ContextFor(write.Token, assigned.PurgeNumber));
        var version = view.Version(vector => Presenter.Print(ring, vector.Entries.AsSpan()));
        WriteDone done = write.Request is Put ? new Written(context, view.ETag, version) : new Deleted(context, view.ETag, version);
        return done with
        {
            Warning = warning,
            Replicas = write.Request.WantsReplicas ? replication.DurableNames() : [],
            UnseenReplaced = UnreadSiblingsReplaced(write, assigned),
            Siblings = view.Siblings,
            IsRemote = replication.DependsOnRemoteFallback,
        };
    }

    /// <summary>An update supersedes all siblings, so the response has the whole value and its context.</summary>
    public static Updated Updated(Ring ring, in WriteIntent write, DotAssigned assigned, bool hasSecondDot, Replication replication)
    {
        var updated = write.Request.OmitsMetadata ? new Updated(default, default, "", "") : WithValue(ring, write, assigned);
        return updated with
        {
            IsRetried = write.Id.IsRetry || hasSecondDot,
            Replicas = write.Request.WantsReplicas ? replication.DurableNames() : [],
            IsRemote = replication.DependsOnRemoteFallback,
        };
    }

    public static Deleted NothingToDelete(Ring ring, in WriteIntent write, IEnumerable<ReplicaId> replicasRead) =>
        new(Presenter.ContextOfMissingKey(ring, write.Request, write.Token), "", "")
        {
            Replicas = Presenter.Names(ring, write.Request, replicasRead),
        };

    /// <summary>The local replica did not assign a dot.</summary>
    public static RequestFailure Rejected(ReplicaRefusal refusal, NodeMeters meters)
    {
        if (refusal.Reason == RefusalReason.TooManySiblings) meters.SiblingRefusals.Add(1);
        if (refusal.Reason == RefusalReason.VectorFull) meters.VectorRefusals.Add(1);
        if (refusal.Reason == RefusalReason.Overdue) meters.WritesOverdue.Add(1);
        return refusal.Reason switch
        {
            RefusalReason.Overdue => OverdueWrites.Rejection,
            RefusalReason.Overloaded => Overloaded.Of(OverloadReason.StoreQueue),
            RefusalReason.TooManySiblings => new TooManySiblings(int.Parse(refusal.Detail, CultureInfo.InvariantCulture)),
            _ => new NotReady(refusal.Detail),
        };
    }

    private static Updated WithValue(Ring ring, in WriteIntent write, DotAssigned assigned)
    {
        var record = assigned.Record;
        var context = Presenter.ContextOf(ring, write.Token, record, assigned.PurgeNumber);
        return assigned.LeavesNoValue
            ? Protocol.Updated.WithoutValue((MergeableUpdate)write.Request, context)
            : new Updated(record.Versions[0].Value, context, Presenter.ETagOf(record), Presenter.VersionOf(ring, record));
    }

    /// <summary>
    /// The number of siblings that the write superseded although its client had not read them. Zero under last-write-wins, where clients
    /// never see siblings.
    /// </summary>
    private static int UnreadSiblingsReplaced(in WriteIntent write, DotAssigned assigned) =>
        assigned.Superseded > 1 && write.Policy != ConflictPolicy.LastWriteWins && !write.HasContext
        && write.Request.Condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists
            ? assigned.Superseded
            : 0;
}
