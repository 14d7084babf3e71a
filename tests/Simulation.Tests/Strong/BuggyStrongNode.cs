using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Plants the run's bug around a coordinator: in its client requests, its replica requests, or the responses that it receives.
/// </summary>
internal sealed class BuggyStrongNode(SimNode node, StrongDisks disks, StrongRun run, StrongBug bug, WallClockLeases wallClock)
    : StrongNode(node, disks, run)
{
    private readonly Dictionary<byte[], RegisterPromise> _used = new(RowKeyComparer.Instance);
    private readonly Dictionary<byte[], List<Action<ClientReply>>> _reading = new(RowKeyComparer.Instance);

    /// <summary>The latest request, and the single replica that receives it instead of all replicas.</summary>
    private (ReplicaRequest? Question, ReplicaId Owner) _believed;

    /// <summary>The replicas' responses, by request.</summary>
    private readonly Dictionary<ReplicaRequest, List<(ulong Number, ReplicaRecord Reply)>> _told = new(ReferenceEqualityComparer.Instance);

    private bool IsForgetful => bug is StrongBug.WritesForgotten or StrongBug.RefusalsForgotten or StrongBug.ForgottenWithoutMark;

    public override Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation) =>
        bug == StrongBug.MovedUnsettled ? Task.CompletedTask : base.SettleAsync(keys, cancellation);

    protected override RegisterCoordinator Begin(RegisterEnvironment environment)
    {
        _used.Clear();
        _reading.Clear();
        _told.Clear();
        // The planted read bugs assume that a read goes to all replicas, and the others that every round begins with a prepare.
        environment = environment with { HedgeAfterMilliseconds = null, PartitionPromises = null };
        // When registers forget something, coordinators must not cache it.
        return base.Begin(IsForgetful ? environment with { PromisedBytesLimit = 0 } : environment);
    }

    protected override void Start(RegisterCoordinator coordinator, ClientRequest request, Action<ClientReply> reply)
    {
        var rowKey = RowKey.Of(request.Key.Span);
        switch (bug)
        {
            case StrongBug.PromiseUsedTwice:
                if (coordinator.Promises.Take(rowKey) is { } promise) _used[rowKey] = promise;
                if (_used.TryGetValue(rowKey, out var used)) coordinator.Promises.Keep(rowKey, used);
                break;
            case StrongBug.ConditionJudgedByMemory when coordinator.Promises.Take(rowKey) is { } remembered:
                coordinator.Promises.Keep(rowKey, remembered);
                var (_, answer) = new RegisterCall(request, reply).Apply(remembered.DecodeRegister(), coordinator.Environment.Clocks.PhysicalMilliseconds);
                if (answer is not PreconditionFailed) break;
                reply(answer);
                return;
            case StrongBug.ReadJoinsEarlierOne when request is Get:
                if (_reading.TryGetValue(rowKey, out var readers))
                {
                    readers.Add(reply);
                    return;
                }

                List<Action<ClientReply>> all = _reading[rowKey] = [reply];
                base.Start(coordinator, request, told =>
                {
                    _reading.Remove(rowKey);
                    foreach (var reader in all) reader(told);
                });
                return;
        }

        base.Start(coordinator, request, reply);
    }

    protected override void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long ringEpoch)
    {
        if (request is RegisterAccept accept)
        {
            if (bug == StrongBug.LeaseEndsByWallClock) wallClock.Propose(accept, Node.Time.GetUtcNow());
            request = accept with { Record = Forgetful(accept.Record) };
        }

        if (IsPassedOver(replica, request)) Node.Later(10, () => base.Answered(number, request, new RegisterVote(true, default)));
        base.Ask(Asked(replica, request), number, request, ringEpoch);
    }

    protected override void Answered(ulong number, ReplicaRequest request, ReplicaReply reply)
    {
        switch (bug)
        {
            case StrongBug.LeaseEndsByWallClock when reply is RegisterVote vote:
                base.Answered(number, request, wallClock.Judged(vote, Node.Time.GetUtcNow()));
                break;
            case StrongBug.ExpiryJudgedByReader when reply is ReplicaRecord { Record.IsEmpty: false } record:
                var held = RegisterCodec.Decode(record.Record);
                var now = Node.Clocks.PhysicalMilliseconds;
                base.Answered(number, request, record with { Record = RegisterCodec.Encode(held with { Register = held.Register.At(now) }) });
                break;
            case StrongBug.ReadTakesNewest when reply is ReplicaRecord record:
                if (!_told.TryGetValue(request, out var answers)) _told.Add(request, answers = []);
                answers.Add((number, record));
                if (answers.Count <= Node.Ring.OwnersOf(request.RowToken!.Value).Length / 2) break;
                var newest = answers.Select(answer => answer.Reply).MaxBy(told => told.Record.IsEmpty ? default : RegisterCodec.BallotsOf(told.Record).Accepted)!;
                foreach (var (other, _) in answers) base.Answered(other, request, newest);
                break;
            default:
                base.Answered(number, request, reply);
                break;
        }
    }

    /// <summary>The node that receives a request meant for a replica.</summary>
    private ReplicaId Asked(ReplicaId owner, ReplicaRequest request)
    {
        if (bug == StrongBug.StandInVotes && !Node.IsReachable(owner))
            return Node.Ring.FallbacksOf(Node.Ring.PartitionOf(request.RowToken!.Value), localDataCenter: "").FirstOrDefault()?.ReplicaId ?? owner;
        if (bug != StrongBug.ReadFromOneOwner || request is not ReplicaRead) return owner;
        if (_believed.Question != request) _believed = (request, Simulation.Chance.OneOf(Node.Ring.OwnersOf(request.RowToken!.Value)).ReplicaId);
        return _believed.Owner;
    }

    /// <summary>
    /// True if a replica counts as granting regardless of its vote, because only the old or only the new replicas decide.
    /// </summary>
    private bool IsPassedOver(ReplicaId owner, ReplicaRequest request)
    {
        if (bug is not (StrongBug.OldOwnersDecide or StrongBug.NewOwnersDecide)) return false;
        var ring = Node.Ring;
        var partition = ring.PartitionAt(ring.PartitionOf(request.RowToken!.Value));
        if (partition.Next.IsEmpty) return false;
        var deciding = bug == StrongBug.OldOwnersDecide ? partition.Owners : partition.Next;
        return !deciding.Any(place => ring.Document.Members[place].ReplicaId == owner);
    }

    /// <summary>Strips from a proposed record whatever the planted bug makes registers forget.</summary>
    private ReadOnlyMemory<byte> Forgetful(ReadOnlyMemory<byte> record)
    {
        if (!IsForgetful) return record;
        var held = RegisterCodec.Decode(record);
        var register = held.Register;
        return RegisterCodec.Encode(held with
        {
            Register = bug switch
            {
                StrongBug.WritesForgotten => register with { Remembered = [], ForgottenUpTo = 0 },
                StrongBug.RefusalsForgotten => register with { Remembered = [.. register.Remembered.Where(write => write.Answer.IsMade)] },
                _ => register with { ForgottenUpTo = 0 },
            },
        });
    }
}
