using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A client's call and the callback for its response.</summary>
internal readonly record struct SimCaller(Call Call, Action<ClientReply> Reply);

/// <summary>
/// Carries requests from a node's real <see cref="RequestRouter{TClient}"/> to the local coordinator, or over a lane to a remote one.
/// </summary>
internal sealed class SimRouterPort : IRequestRouterPort<SimCaller>
{
    public const int FailoverMilliseconds = 60;

    private readonly SimNode _node;
    private readonly WriteIdSource _writeIds;
    private readonly HashSet<ReplicaId> _silent = [];
    private RequestRouter<SimCaller> _router = null!;

    private SimRouterPort(SimNode node)
    {
        _node = node;
        _writeIds = new WriteIdSource(Simulation.Chance.Guid());
    }

    private Simulation Simulation => _node.Simulation;

    /// <summary>Creates the real router for a starting process.</summary>
    public static RequestRouter<SimCaller> RouterOf(SimNode node)
    {
        var port = new SimRouterPort(node);
        return port._router = node.Pipeline.CreateRouter(port, isWarm: () => node.Simulation.Hedges);
    }

    public bool TrySend(RoutedRequest<SimCaller> routed)
    {
        var (call, number, target, epoch) = (routed.Client.Call, routed.Number, routed.Target, routed.RingEpoch);
        var remaining = routed.Deadline - Monotonic.Milliseconds(_node.Time);
        _node.Sweep();
        if (target == _node.Id && routed.Request is ListKeys or ReadKeys or StepVector)
        {
            var local = routed.Request;
            _node.Later(10, () => _node.Coordinate(local, remaining, reply => _node.Later(10, () => _router.OnResponse(number, reply))));
            return true;
        }

        if (routed.Request is StepVector vector)
        {
            _node.LaneTo(Simulation.NodeOf(target)).Ask(SimAsker.Router, number, vector, routed.Deadline, epoch, new Sent { Call = call });
            return true;
        }

        CoverAvoidedOwner(routed);
        var request = AsSent(routed);
        if (target == _node.Id)
        {
            _node.Later(10, () => _node.Coordinate(call, request, remaining, reply => _node.Later(10, () => _router.OnResponse(number, reply))));
            return true;
        }

        _node.LaneTo(Simulation.NodeOf(target)).Ask(SimAsker.Router, number, request, routed.Deadline, epoch, new Sent { Call = call });
        return true;
    }

    public void Probe(ReplicaId peer, ulong number, ReplicaRequest request, long deadline)
    {
        _node.Later(10, _node.Sweep);
        _node.LaneTo(Simulation.NodeOf(peer)).Ask(SimAsker.Router, number, request, deadline, long.MaxValue, new Sent());
    }

    public void Withdraw(RoutedRequest<SimCaller> routed) => _node.LaneTo(Simulation.NodeOf(routed.Target)).Withdraw(routed.Number);

    public void Reply(SimCaller client, ClientReply reply) => client.Reply(reply);

    private void CoverAvoidedOwner(RoutedRequest<SimCaller> routed)
    {
        var first = Routing.FirstOwnerOf(_node.Ring, routed.Token);
        var ranking = _node.Pipeline.Ranking;
        if (ranking.IsSilent(first) && _silent.Add(first)) Simulation.Checker.Cover("coordinator silent");
        if (!ranking.IsSilent(first) && _silent.Remove(first)) Simulation.Checker.Cover("silence ended");
        if (routed.Target == first || !_node.IsReachable(first) || routed.Request is not Put { Context.IsEmpty: true }) return;
        if (ranking.IsStarting(first, routed.Token, isRead: false)) Simulation.Checker.Cover("restarted peer avoided");
    }

    /// <summary>The request to send, altered by the planted bug if there is one.</summary>
    private ClientRequest AsSent(RoutedRequest<SimCaller> routed)
    {
        var request = (ClientRequest)routed.Request;
        if (Simulation.Bug == PlantedBug.FloorIgnored && request is Get) return request with { Context = ReadOnlyMemory<byte>.Empty };
        if (!routed.IsUncertain) return request;
        Simulation.Checker.Cover(routed.Hedged is null ? "coordinator lost" : "write hedged");
        return request is not WriteRequest { WriteId: { } id } write ? request : Simulation.Bug switch
        {
            PlantedBug.RetryAsNewWrite => write with { WriteId = _writeIds.Next() },
            PlantedBug.RetryNotMarked => write with { WriteId = id.AsFirst() },
            _ => write,
        };
    }
}
