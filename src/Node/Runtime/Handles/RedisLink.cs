using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Connects a node's Redis server to those of its peers, over the lanes of the current actor system. Thread-safe.</summary>
internal sealed class RedisLink(NodeContext node, PeerTable peers, ReplicaLink replicas) : IRedisPeers
{
    /// <summary>How long a request to a peer may take.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly Task<ReplicaReply> _unavailable =
        Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "the node is starting or stopping"));

    /// <summary>Handles a request. It is called in the order of arrival, and must not block or throw. Set by the broker.</summary>
    public Func<ChannelRequest, Task<ReplicaReply>>? Broker { get; set; }

    /// <summary>Runs the commands that peers forward. It must not block or throw.</summary>
    public Func<ForwardCommands, Task<ReplicaReply>>? Executor { get; set; }

    public ReplicaId Self => node.Self;

    public PeerRanking Ranking => peers.RankingOf(loop: 0);

    /// <summary>True if this node has received a frame from every peer that has a broker, so that they can all reach it.</summary>
    public bool IsReachedByAll => node.Ring is { } ring && ring.Members.All(member =>
        member.ReplicaId == Self
        || (peers.Progress.Of(member.ReplicaId) is not null && !peers.Features.Has(member.ReplicaId, NodeFeature.Channels))
        || peers.States.GetValueOrDefault(member.ReplicaId) is { IsOpen: true, IsOpenFromThere: true });

    /// <summary>This node, and every peer that has a broker and an open lane.</summary>
    public List<ReplicaId> Brokers()
    {
        List<ReplicaId> brokers = [Self];
        foreach (var (peer, state) in peers.States)
        {
            if (state.IsOpen && peers.Features.Has(peer, NodeFeature.Channels)) brokers.Add(peer);
        }

        return brokers;
    }

    public bool IsServing(ReplicaId peer) => peers.IsReachable(peer) && peers.Features.Has(peer, NodeFeature.Channels);

    public async Task<ReplicaReply> ForwardAsync(ReplicaId peer, ForwardCommands request)
    {
        var caller = LoopAwaiters.CallingLoop;
        var reply = await AskAsync(peer, request).ConfigureAwait(false);
        await caller.Resume();
        return reply;
    }

    /// <summary>Sends a request to the server of any node. Completes on any thread, with the response or a rejection.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId server, RedisRequest request) => request switch
    {
        _ when server != Self => replicas.AskWithinAsync(server, request, Timeout),
        ForwardCommands commands => Executor?.Invoke(commands) ?? _unavailable,
        _ => Broker?.Invoke((ChannelRequest)request) ?? _unavailable,
    };
}
