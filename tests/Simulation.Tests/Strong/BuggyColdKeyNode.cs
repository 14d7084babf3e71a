using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Plants the run's bug in the use of implicit promises. The coordinator caches no promise, so every key is cold.</summary>
internal sealed class BuggyColdKeyNode(SimNode node, StrongDisks disks, StrongRun run, StrongBug bug) : StrongNode(node, disks, run)
{
    protected override RegisterCoordinator Begin(RegisterEnvironment environment) =>
        base.Begin(environment with { PromisedBytesLimit = 0, PartitionPromises = new PartitionPromises() });

    protected override void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long ringEpoch) =>
        base.Ask(bug == StrongBug.QueryTrustsOneOwner && request is RegisterQuery ? Node.Id : replica, number, request, ringEpoch);

    protected override void Answered(ulong number, ReplicaRequest request, ReplicaReply reply)
    {
        if (request is RegisterQuery && reply is RegisterVote vote)
            reply = vote with { Record = RegisterCodec.Encode(Misread(request.RowToken!.Value, RegisterCodec.Decode(vote.Record))) };
        base.Answered(number, request, reply);
        if (bug == StrongBug.FailedBallotReused && request is RegisterAccept accept)
            Coordinator.ImplicitPromises!.Failed.Remove(RowKey.Of(accept.Key.Span));
    }

    private RegisterRecord Misread(Token token, RegisterRecord record)
    {
        switch (bug)
        {
            case StrongBug.ForeignPromiseUsed when record.HasAccepted && record.Promised == RegisterRecord.Next(record.Accepted):
                return RegisterRecord.Proposed(record.Accepted with { Proposer = Coordinator.Ids.High }, record.Register);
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
