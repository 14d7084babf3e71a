using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Versions that a write must supersede, but that its coordinator did not know of when the dot was assigned.</summary>
/// <remarks>
/// <para>A write without a context replaces every write acknowledged before it began. One replica normally coordinates all such writes of a
/// key, so it already holds the earlier ones. After a failover it may not. Replicas therefore report, with their acknowledgment, any
/// versions that the write does not supersede.</para>
/// <para>If 2W > N, any two write quorums intersect, so the coordinator learns of every earlier write before it responds. It then gives its
/// write a second dot that supersedes them. This needs neither synchronized clocks nor agreement on which nodes are up.</para>
/// </remarks>
internal sealed class UnseenVersions
{
    private const int MaxAttempts = 3;

    private ObservedRecord _versions = ObservedRecord.None;
    private int _attemptsLeft = MaxAttempts;

    /// <summary>The dot that the next one replaces; the default until <see cref="Take"/> is called.</summary>
    public Dot PreviousDot { get; private set; }

    public bool HasAttemptsLeft => _attemptsLeft > 0;

    /// <summary>True if the write needs another dot before it can succeed.</summary>
    public bool MustSupersede => _versions.Record is not null && HasAttemptsLeft;

    /// <summary>Adds the versions that a replica reported with its acknowledgment.</summary>
    public void AddReported(ReadOnlyMemory<byte> encoded, ulong purgeNumber)
    {
        if (TryDecode(encoded) is { } record) _versions = _versions.Merge(new(record, purgeNumber));
    }

    /// <summary>Adds the local replica's current record, if it has versions that <paramref name="written"/> does not.</summary>
    public void AddLocal(ReplicaRecord local, Record written)
    {
        if (TryDecode(local.Record) is { } record && RecordMerge.UnseenBy(written, record) is not null)
            _versions = _versions.Merge(new(record, local.PurgeNumber));
    }

    /// <summary>Uses up one attempt, and returns the versions that the next dot must supersede.</summary>
    /// <param name="written">The record with the write's current dot.</param>
    /// <param name="id">The write's ID.</param>
    /// <param name="isComplete">
    /// True if the key's own replicas formed the quorum. They have then reported every earlier write, and this attempt is the last.
    /// Fallback nodes do not hold earlier writes, so after a sloppy quorum the replicas may report more.
    /// </param>
    public ObservedRecord Take(Record written, WriteId id, bool isComplete)
    {
        Invariant.Assert(MustSupersede);
        _attemptsLeft = isComplete ? 0 : _attemptsLeft - 1;
        foreach (var sibling in written.Siblings)
        {
            if (sibling.WriteId.IsSameWriteAs(id)) PreviousDot = sibling.Dot;
        }

        var taken = _versions;
        _versions = ObservedRecord.None;
        return taken;
    }

    /// <summary>A purge has invalidated the versions that were taken, so the replicas must report them again.</summary>
    public void CollectAgain() => _attemptsLeft = Math.Max(_attemptsLeft, 1);

    /// <summary>A corrupt record is ignored: the write becomes a sibling of its versions.</summary>
    private static Record? TryDecode(ReadOnlyMemory<byte> encoded)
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
