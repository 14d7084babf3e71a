using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Recognizes the promises that replicas have already made to this process, so that a query, which writes nothing, can replace a prepare.
/// A key without a record has its partition's promise, and a key that this process wrote last has the promise that came with that write.
/// The proof is in <c>README.md</c> in this folder.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class ImplicitPromises
{
    private readonly RegisterCoordinator _coordinator;
    private readonly PartitionPromises _partitions;

    /// <summary>Each partition's floor when it was first used after its owners had changed.</summary>
    private readonly Dictionary<int, (long ChangedInEpoch, ulong Round)> _inheritedFloors = [];

    public ImplicitPromises(RegisterCoordinator coordinator, PartitionPromises partitions)
    {
        (_coordinator, _partitions) = (coordinator, partitions);
        Preparer = new PartitionPreparer(coordinator, partitions);
        // A restarted coordinator does not know for which keys its predecessor has used them.
        partitions.Clear();
    }

    public PartitionPreparer Preparer { get; }

    public FailedProposals Failed { get; } = new();

    /// <summary>The highest round that cannot be used without a prepare.</summary>
    private ulong UnusableUpTo => Math.Max(_coordinator.RevisionFloorRound, Failed.ForgottenUpTo);

    /// <summary>The ballot that all responses to a query promise to this process; null if there is none.</summary>
    /// <remarks>The ballot may be used if they are those of a majority, and the key is not in <see cref="Failed"/>.</remarks>
    public Ballot? BallotOf(Ring ring, Token token, RegisterTally tally)
    {
        var records = tally.Records;
        var (first, revision) = (records[0], 0ul);
        foreach (var record in records)
        {
            if (record.Promised != first.Promised || record.Accepted != first.Accepted || record.Register.Before is not null) return null;
            revision = Math.Max(revision, record.Register.Revision);
        }

        var (promised, ids) = (first.Promised, _coordinator.Ids);
        if (!first.HasAccepted)
        {
            // The floor hides a row's lower promise, whose proposal could have the same counter as the floor's ballot.
            var isOwn = tally.IsNewKey && first.HasFloorPromise && promised.Round == _partitions.RoundOf(token);
            return isOwn && promised.Round > UnusableFor(revision) ? promised : null;
        }

        if (!first.HasSuccessorPromise || !ids.Contains(promised.Proposer)) return null;
        return promised.Round > Math.Max(UnusableUpTo, InheritedFloorOf(ring, token)) ? promised : null;
    }

    /// <summary>Requests the partition's promise for later writes, if these records of a key lack only that.</summary>
    public void OnMissing(Token token, ReadOnlySpan<RegisterRecord> records)
    {
        var partition = _coordinator.Ring.PartitionOf(token);
        // Other nodes coordinate only during a failover, and would take the promise from the first owner.
        if (records.IsEmpty || _coordinator.Ring.OwnerIdsOf(partition)[0] != _coordinator.Environment.Self) return;
        var (floor, unusable) = (0ul, 0ul);
        foreach (var record in records)
        {
            if (record.HasAccepted || record.Register.Before is not null || (record.Promised != default && !record.HasFloorPromise)) return;
            (floor, unusable) = (Math.Max(floor, record.Promised.Round), Math.Max(unusable, UnusableFor(record.Register.Revision)));
        }

        if (_partitions.RoundOf(token) < Math.Max(floor, unusable + 1)) Preparer.Prepare(partition, Math.Max(floor, unusable));
    }

    /// <summary>
    /// The highest round that cannot create a key after a floor's revision. Purging a key that has become ordinary raises that revision to
    /// the bound of the key's last round, but may leave the floor's round unchanged.
    /// </summary>
    private ulong UnusableFor(ulong revision) => Math.Max(UnusableUpTo, RegisterInheritance.RoundBounding(revision));

    /// <summary>A new owner has promised this round for every key. A lower ballot would be safe, but would leave it behind.</summary>
    private ulong InheritedFloorOf(Ring ring, Token token)
    {
        var partition = ring.PartitionOf(token);
        var epoch = ring.PartitionAt(partition).ChangedInEpoch;
        if (epoch <= _coordinator.FirstRingEpoch) return 0;
        if (!_inheritedFloors.TryGetValue(partition, out var floor) || floor.ChangedInEpoch != epoch)
            _inheritedFloors[partition] = floor = (epoch, _coordinator.Environment.PurgeOf(token).Floor.Round);
        return floor.Round;
    }
}
