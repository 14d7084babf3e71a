using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Runs the real <see cref="RelaySender"/> for one sender of requests in one process.</summary>
internal sealed class SimRelays
{
    private const long SweepMicroseconds = 5_000;

    private readonly SimNode _node;
    private readonly RelaySender _sender;
    private bool _isFlushing;
    private bool _isSweeping;

    public SimRelays(SimNode node, Func<Action<ReplicaId, LaneWork>, RelaySender> create)
    {
        _node = node;
        _sender = create(Transmit);
    }

    /// <summary>Defers a request to the end of the current event, if it may be relayed.</summary>
    public bool TryDefer(SimNode peer, LaneWork work)
    {
        if (!_sender.TryDefer(peer.Id, work)) return false;
        if (_isFlushing) return true;
        _isFlushing = true;
        _node.Later(0, () =>
        {
            _isFlushing = false;
            _sender.Flush();
            ScheduleSweep();
        });
        return true;
    }

    public bool TryConsume(WorkResponse response) => _sender.TryConsume(response.Number, response.Message);

    public void OnPeerLost(ReplicaId peer) => _sender.OnPeerLost(peer);

    private void Transmit(ReplicaId member, LaneWork work) => _node.LaneTo(_node.Simulation.NodeOf(member)).Transmit(work);

    private void ScheduleSweep()
    {
        if (_isSweeping || _sender.IsIdle) return;
        _isSweeping = true;
        _node.Later(SweepMicroseconds, () =>
        {
            _isSweeping = false;
            _sender.Sweep();
            ScheduleSweep();
        });
    }
}
