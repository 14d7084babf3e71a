using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Plants the run's bug in the use of implicit promises. The coordinator caches no promise, so every key is cold.</summary>
internal sealed class BuggyColdKeyNode(SimNode node, StrongDisks disks, StrongRun run, StrongBug bug) : StrongNode(node, disks, run)
{
    /// <summary>An ID with the lowest counter of its round. In the simulation, those of released processes are lower still.</summary>
    private const ulong LowId = 1UL << 40;

    public override Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation) => base.SettleAsync(
        bug == StrongBug.FloorHidesMovedKey ? [.. keys.Where(key => Node.Disk.RowOf(Encoding.UTF8.GetString(key.Span)) is not null)] : keys,
        cancellation);

    protected override bool IsReleased(int seed) =>
        bug is StrongBug.CreatedAboveReleasedBallot or StrongBug.PromisedKeyCountsAsNew && Node != Simulation.OwnersOf("strong")[0];

    protected override RegisterCoordinator Begin(RegisterEnvironment environment) => base.Begin(environment with
    {
        PromisedBytesLimit = 0,
        // Only released processes may prepare below LowId.
        Process = bug == StrongBug.CreatedAboveReleasedBallot && !IsReleased(0) ? environment.Process | (1UL << 60) : environment.Process,
    });

    protected override void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long ringEpoch)
    {
        if (bug == StrongBug.CreatedAboveReleasedBallot && request is RegisterAccept accept
            && RegisterCodec.Decode(accept.Record) is var record && RegisterRecord.IsCreation(record.Accepted))
        {
            var ballot = new Ballot(record.Accepted.Round + 1, LowId);
            request = accept with { Record = RegisterCodec.Encode(RegisterRecord.Proposed(ballot, record.Register)) };
        }

        base.Ask(bug == StrongBug.QueryTrustsOneOwner && request is RegisterQuery ? Node.Id : replica, number, request, ringEpoch);
    }

    protected override void Answered(ulong number, ReplicaRequest request, ReplicaReply reply)
    {
        if (request is RegisterQuery && reply is RegisterVote { Record.IsEmpty: false } vote)
        {
            var record = Misread(request.RowToken!.Value, RegisterCodec.Decode(vote.Record));
            var isNewKey = bug == StrongBug.PromisedKeyCountsAsNew ? !record.HasAccepted : vote.IsNewKey;
            reply = vote with { Record = RegisterCodec.Encode(record), IsNewKey = isNewKey };
        }

        base.Answered(number, request, reply);
        if (bug == StrongBug.FailedBallotReused && request is RegisterAccept accept)
            Coordinator.ImplicitPromises!.Failed.Remove(RowKey.Of(accept.Key.Span));
    }

    private RegisterRecord Misread(Token token, RegisterRecord record)
    {
        switch (bug)
        {
            case StrongBug.ForeignPromiseUsed when record.HasSuccessorPromise:
                return RegisterRecord.Proposed(record.Accepted with { Proposer = Coordinator.Ids.Preparing }, record.Register);
            case StrongBug.ForeignFloorUsed when record.HasFloorPromise:
                Coordinator.Environment.PartitionPromises!.Add(new TokenRange(token, token), record.Promised.Round);
                return record;
            case StrongBug.QueryOmitsPurgedRevisions when !record.HasAccepted:
                return record with { Register = record.Register with { Revision = 0 } };
            default:
                return record;
        }
    }
}
