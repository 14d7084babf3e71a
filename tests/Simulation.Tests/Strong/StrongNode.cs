using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs the real <see cref="RegisterCoordinator"/> in each process of a simulated node. It talks to each node's real
/// <see cref="StoreReplica"/> over the simulated network.
/// </summary>
internal class StrongNode(SimNode node, StrongDisks disks, StrongRun run) : IRegisterPort, IRegisterSettler
{
    /// <summary>The keys whose latest request to the replicas, other than a read, was a query.</summary>
    private readonly HashSet<Token> _queried = [];
    private RegisterCoordinator? _coordinator;
    private int _incarnation;
    private long _sweepAt;

    protected SimNode Node => node;

    protected Simulation Simulation => node.Simulation;

    /// <summary>The coordinator of the node's current process, using the node's current ring.</summary>
    protected RegisterCoordinator Coordinator
    {
        get
        {
            if (_coordinator is null || _incarnation != node.Incarnation)
            {
                (_incarnation, _sweepAt) = (node.Incarnation, long.MaxValue);
                // So small that all ballots of a round share a counter (RegisterCodec.CounterOf), as one pair in a million does.
                var (process, seed) = (Simulation.Chance.Between(1, int.MaxValue - 1), Simulation.Chance.Between(0, int.MaxValue - 1));
                // A released process always prepares. Its ID may sort just above one floor or just below the next.
                var isReleased = IsReleased(seed);
                var id = isReleased && process % 2 == 0 ? ulong.MaxValue - (ulong)process : (ulong)process;
                _coordinator = Begin(new ScriptedHost(node.Id, node.Time).CreateRegisterEnvironment(id) with
                {
                    Clocks = node.Clocks,
                    Random = new Random(seed),
                    ResendMilliseconds = Simulation.Chance.OneOf([10, 50, 400]),
                    HedgeAfterMilliseconds = seed % 2 == 0 ? 5 : null,
                    // The simulation's records are small. Planted bugs change whole records.
                    RegisterLimitBytes = seed % 3 != 0 && run.Bug == StrongBug.None ? 1 : 0,
                    PromisedBytesLimit = Simulation.Chance.OneOf([0, 1_000_000]),
                    PurgeOf = token => node.Replica.Purges.Current.ValueOf(token),
                    PartitionPromises = isReleased ? null : new PartitionPromises(),
                });
            }

            if (_coordinator.Ring != node.Ring) _coordinator.Ring = node.Ring;
            return _coordinator;
        }
    }

    /// <summary>Handles a request if the process is running.</summary>
    public void Start(ClientRequest request, Action<ClientReply> reply)
    {
        if (node.IsUp) Step(coordinator => Start(coordinator, request, reply));
    }

    /// <summary>Requests a partition's promise, as the write of another new key would.</summary>
    public void PreparePartition(Token token)
    {
        if (!node.IsUp || node.IsPaused) return;
        var floor = node.Replica.Purges.FloorOf(token).Round;
        Step(coordinator =>
        {
            if (floor == 0 || coordinator.Environment.PartitionPromises?.RoundOf(token) < floor)
                coordinator.ImplicitPromises?.Preparer.Prepare(coordinator.Ring.PartitionOf(token), floor);
        });
    }

    public virtual Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
    {
        var (left, settled) = (keys.Count, new TaskCompletionSource());
        if (left == 0) settled.SetResult();
        foreach (var key in keys)
        {
            // The continuation must not run inside a coordinator step.
            Step(coordinator => coordinator.Settle(key, failure => node.Later(0, () =>
            {
                if (failure is not null) settled.TrySetException(new RegisterNotSettledException(failure));
                else if (--left == 0) settled.TrySetResult();
            })));
        }

        return settled.Task;
    }

    void IRegisterPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        var token = request.RowToken!.Value;
        if (request is RegisterQuery) _queried.Add(token);
        if (request is RegisterPrepare) _queried.Remove(token);
        if (request is StoreChosenRegister) run.Cover("chosen register sent to the local replica");
        if (request is RegisterAccept proposal && run.Bug is StrongBug.None or >= StrongBug.FailedBallotReused) run.CheckUnique(proposal);
        if (request is RegisterAccept accept && _queried.Remove(token))
        {
            if (RegisterRecord.IsCreation(RegisterCodec.BallotsOf(accept.Record).Accepted))
                run.Cover("new key written without a prepare");
            else if (_coordinator!.Environment.PromisedBytesLimit == 0)
                run.Cover("evicted key written without a prepare");
        }

        Ask(replica, number, request, ringEpoch);
    }

    /// <summary>Decides from a random number whether a process proposes as those of earlier releases do.</summary>
    protected virtual bool IsReleased(int seed) => seed % 7 == 0 && run.Bug == StrongBug.None;

    /// <summary>Called when a process starts.</summary>
    protected virtual RegisterCoordinator Begin(RegisterEnvironment environment) => new(environment, this, node.Ring);

    protected virtual void Start(RegisterCoordinator coordinator, ClientRequest request, Action<ClientReply> reply) =>
        coordinator.Start(new RegisterCall(request, reply));

    /// <summary>Sends a coordinator's request to a replica.</summary>
    protected virtual void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long ringEpoch)
    {
        var owner = Simulation.NodeOf(replica);
        var incarnation = node.Incarnation;
        if (owner == node)
        {
            node.Later(Simulation.Chance.Between(10, 500), () => Handle(reply => node.Later(10, () => Take(reply))));
        }
        else if (!node.IsReachable(owner.Id))
        {
            node.Later(10, () => Take(new ReplicaRefusal(RefusalReason.Unreachable, "no lane")));
        }
        else
        {
            Simulation.Network.Send(node, owner, request, () =>
            {
                // A request that names a newer ring waits for that ring.
                owner.TakeRing(node.Ring);
                Handle(reply => Simulation.Network.Send(owner, node, reply, () =>
                {
                    if (reply is ReplicaRefusal { Reason: RefusalReason.StaleRing }) node.TakeRing(owner.Ring);
                    Take(reply);
                }));
            });
        }

        void Handle(Action<ReplicaReply> answer)
        {
            if (disks.RefusalOf(owner, request) is { } refusal) answer(refusal);
            else owner.Replica.Handle(request, null, DotSet.Empty, (reply, _) => answer(reply), ringEpoch);
        }

        void Take(ReplicaReply reply)
        {
            if (reply is RegisterVote vote && vote.Accepted != default) run.Cover("vote with only ballots");
            if (node.Incarnation == incarnation) Answered(number, request, reply);
        }
    }

    /// <summary>Called when a replica has responded.</summary>
    protected virtual void Answered(ulong number, ReplicaRequest request, ReplicaReply reply) => Step(coordinator => coordinator.OnResponse(number, reply));

    private void Step(Action<RegisterCoordinator> step)
    {
        var coordinator = Coordinator;
        step(coordinator);
        if (coordinator.DueAt >= _sweepAt) return;
        var dueAt = _sweepAt = coordinator.DueAt;
        node.Later(Math.Max(0, dueAt - coordinator.Now) * 1_000, () =>
        {
            if (_sweepAt != dueAt) return;
            _sweepAt = long.MaxValue;
            Step(due => due.Sweep());
        });
    }
}
