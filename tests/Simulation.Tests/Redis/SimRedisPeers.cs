using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Carries a forwarded request, usually by calling <paramref name="deliver"/>.</summary>
internal delegate Task<ReplicaReply> ForwardingNetwork(ForwardCommands request, Func<ForwardCommands, Task<ReplicaReply>> deliver);

/// <summary>Connects a simulated Redis server to those of the other nodes.</summary>
internal sealed class SimRedisPeers(SimNode node, Func<SimNode, SimRedisServer> serverOf, ForwardingNetwork network) : IRedisPeers
{
    private readonly int _incarnation = node.Incarnation;

    public static ReplicaRefusal Lost { get; } = new(RefusalReason.Unreachable, "the lane was closed");

    public ReplicaId Self => node.Id;

    public PeerRanking Ranking { get; } = node.Pipeline.Ranking;

    public bool IsServing(ReplicaId peer) => node.IsReachable(peer);

    public async Task<ReplicaReply> ForwardAsync(ReplicaId peer, ForwardCommands request)
    {
        var executor = node.Simulation.Nodes.Single(other => other.Id == peer);
        var reply = await network(request, async sent =>
        {
            await executor.Transactions.DelayAsync(0);
            return await new ForwardedRun(serverOf(executor).Services, sent.Body).CommitAsync();
        });
        var received = new TaskCompletionSource<ReplicaReply>();
        if (node.Incarnation == _incarnation) node.Later(100, () => received.SetResult(reply));
        return await received.Task;
    }
}
