using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Purges all keys of a quiet simulated cluster whose nodes own every key, with each node's shipped <see cref="PurgeServer"/>.</summary>
internal sealed class SimPurge(Simulation simulation)
{
    private static readonly RepairRange Everything = new(0, 2, LeafBits: 1);

    private readonly List<PurgeServer> _servers = [.. simulation.Nodes.Select(node => ServerOf(simulation, node))];
    private ulong _number;

    public async Task RunAsync()
    {
        simulation.RunUntilQuiet();
        _number++;
        var ticket = new PurgeTicket(_number, _number, simulation.Ring.Epoch, RingDigest: 0);
        await BroadcastAsync<PurgeRaised>(new PurgeRaise(Everything, ticket));
        var listed = (await BroadcastAsync<LeafEntries>(new PurgeList(Everything, ticket, FromToken: 0, Limit: 1_000)))[0];
        await BroadcastAsync<PurgeRemoved>(new PurgeRemove(Everything, ticket, listed.Tokens, listed.Hashes));
        var (keys, _) = await _servers[0].ToPruneAsync(TokenRange.All, fromToken: 0, default);
        await BroadcastAsync<PurgeRemoved>(new PurgePrune(Everything, ticket, keys));
        await BroadcastAsync<ReplicaStored>(new PurgeClose(Everything, ticket));
    }

    private static PurgeServer ServerOf(Simulation simulation, SimNode node)
    {
        var store = new Store(simulation, node);
        var marks = new MarkRetention(() => node.Clocks.PhysicalMilliseconds, node.Time);
        return new PurgeServer(node.Replica.Purges, new StoreRows([node.Replica.Engine]), store, store, _ => new PurgeRole(0, true), marks)
        {
            ExpiredBy = () => node.Clocks.PhysicalMilliseconds,
        };
    }

    private async Task<List<T>> BroadcastAsync<T>(PurgeRequest request)
    {
        List<T> replies = [];
        foreach (var server in _servers) replies.Add(Assert.IsType<T>(await server.HandleAsync(request, default)));
        return replies;
    }

    private sealed class Store(Simulation simulation, SimNode node) : IPurgeStore, IRateLimiter
    {
        public Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation) =>
            Task.FromResult(requests.Select(Ask).ToArray());

        public Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation) => Task.FromResult(Ask(request));

        public Task<ReplicaReply> SettleAsync(CancellationToken cancellation) => Task.FromResult(Ask(new StoreBarrier()));

        public ValueTask SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

        private ReplicaReply Ask(ReplicaRequest request)
        {
            ReplicaReply? response = null;
            node.Replica.Handle(request, null, DotSet.Empty, (reply, _) => response = reply);
            simulation.RunUntil(() => response is not null, $"{node} responded");
            return response!;
        }
    }
}
