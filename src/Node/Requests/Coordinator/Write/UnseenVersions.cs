using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the replicas hold that a write's coordinator did not know of when the dot was assigned.</summary>
/// <remarks>
/// <para>A write without a context replaces every write acknowledged before it began. One replica normally coordinates all such writes of a
/// key, so it already holds the earlier ones. After a failover it may not. Replicas therefore report, with their acknowledgment, any
/// versions that the write does not supersede.</para>
/// <para>If 2W > N, any two write quorums intersect, so the coordinator learns of every earlier write before it responds. It then gives its
/// write a second dot that supersedes them. This needs neither synchronized clocks nor agreement on which nodes are up.</para>
/// <para>Any write also needs a second dot if the replicas report <see cref="RetryMarks"/> that its record lacked.</para>
/// </remarks>
internal sealed class UnseenVersions
{
    private const int MaxAttempts = 2;

    private ObservedRecord _versions = ObservedRecord.None;
    private int _attemptsLeft = MaxAttempts;

    /// <summary>The dot that the next one replaces; the default until <see cref="Take"/> is called.</summary>
    public Dot PreviousDot { get; private set; }

    /// <summary>True if <see cref="PreviousDot"/> was assigned without some of the marks that the replicas reported.</summary>
    public bool MissedMarks { get; private set; }

    public bool HasAttemptsLeft => _attemptsLeft > 0;

    /// <summary>True if the write needs another dot before it can succeed.</summary>
    public bool NeedsNewDot(in WriteIntent write, DotAssigned assigned) =>
        _versions.Record is { } reported && HasAttemptsLeft && (!assigned.IsRepeat || PreviousDot != default)
        && (write.SupersedesAcknowledgedWrites || RetryMarks.AnyMissing(assigned.Record, reported));

    /// <summary>Adds the versions that a replica reported with its acknowledgment.</summary>
    public void AddReported(ReadOnlyMemory<byte> encoded, ulong purgeNumber)
    {
        if (TryDecode(encoded) is { } record) _versions = _versions.Merge(new(record, purgeNumber));
    }

    /// <summary>Adds the local replica's current record, if it has versions that <paramref name="written"/> does not.</summary>
    public void AddLocal(ReplicaRecord local, Record written)
    {
        if (TryDecode(local.Record) is { } record && RecordMerge.HasUnseen(written, record))
            _versions = _versions.Merge(new(record, local.PurgeNumber));
    }

    /// <summary>Uses up one attempt, and returns the versions that the next dot must supersede.</summary>
    /// <param name="assigned">The record with the write's current dot.</param>
    /// <param name="id">The write's ID.</param>
    /// <param name="isComplete">
    /// True if the key's own replicas formed the quorum. They have then reported every earlier write, and this attempt is the last.
    /// Fallback nodes do not hold earlier writes, so after a sloppy quorum the replicas may report more.
    /// </param>
    public ObservedRecord Take(DotAssigned assigned, WriteId id, bool isComplete)
    {
        Invariant.Assert(_versions.Record is not null && HasAttemptsLeft);
        MissedMarks = RetryMarks.AnyMissing(assigned.Record, _versions.Record);
        _attemptsLeft = isComplete ? 0 : _attemptsLeft - 1;
        if (!assigned.IsRepeat) PreviousDot = assigned.Record.Siblings.Last(sibling => sibling.WriteId.IsSameWriteAs(id)).Dot;
        var taken = _versions;
        _versions = ObservedRecord.None;
        return taken;
    }

    /// <summary>A purge has invalidated the versions that were taken, so the replicas must report them again.</summary>
    public void CollectAgain() => _attemptsLeft = Math.Max(_attemptsLeft, 1);

    /// <summary>Null for a corrupt record. The write then becomes a sibling of its versions.</summary>
    public static Record? TryDecode(ReadOnlyMemory<byte> encoded)
    {
        try
        {
            return RecordCodec.Decode(encoded);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
