using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the client's response to a put or delete.</summary>
internal static class WriteResponses
{
    public static WriteDone Success(Ring ring, in WriteIntent write, DotAssigned assigned, string warning, Replication replication)
    {
        var visible = assigned.Record.Resolve(write.Policy);

        // The context covers the whole record, including siblings that the client has not read. Under keep-concurrent, it is safer to omit
        // the context: the next write then adds a sibling. Under the other policies it would replace everything, so they always return the
        // context.
        var hasUnreadSiblings = write.Policy == ConflictPolicy.KeepConcurrent && visible.Versions.Length > 1;
        var context = hasUnreadSiblings ? default : Presenter.ContextOf(ring, write.Token, visible, assigned.PurgeNumber);
        var etag = Presenter.ETagOf(visible);
        var version = Presenter.VersionOf(ring, visible);
        var replicas = write.Request.WantsReplicas ? replication.DurableNames() : [];
        var replaced = UnreadSiblingsReplaced(write, assigned);
        return write.Request is Put
            ? new Written(context, etag, version) { Warning = warning, Replicas = replicas, UnseenReplaced = replaced }
            : new Deleted(context, etag, version) { Warning = warning, Replicas = replicas, UnseenReplaced = replaced };
    }

    public static Deleted NothingToDelete(Ring ring, in WriteIntent write, IEnumerable<ReplicaId> replicasRead) =>
        new(ReadOnlyMemory<byte>.Empty, "", "") { Replicas = Presenter.Names(ring, write.Request, replicasRead) };

    /// <summary>The local replica did not assign a dot.</summary>
    public static RequestFailure Rejected(ReplicaRefusal refusal, NodeMeters meters)
    {
        if (refusal.Reason == RefusalReason.TooManySiblings) meters.SiblingRefusals.Add(1);
        if (refusal.Reason == RefusalReason.VectorFull) meters.VectorRefusals.Add(1);
        return refusal.Reason switch
        {
            RefusalReason.Overloaded => new Overloaded(TimeSpan.FromMilliseconds(100)),
            RefusalReason.TooManySiblings => new TooManySiblings(int.Parse(refusal.Detail, CultureInfo.InvariantCulture)),
            _ => new NotReady(refusal.Detail),
        };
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
