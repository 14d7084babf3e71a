using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>Passes the messages of the peer to the actors that they are for.</content>
internal sealed partial class PeerLaneActor
{
    private readonly Outgoing<ReplicaWork> _toStores = new();
    private readonly Outgoing<CoordinatorWork> _toCoordinators = new();
    private readonly Outgoing<Answer> _toSenders = new();

    /// <summary>The newest ring that this node has asked for, and when.</summary>
    private (long Epoch, long At) _askedForRing;

    void ILanePort.ToStore(ReplicaWork work) => _toStores.Add(_receivers.Path.StoreOf(work.Request), work);

    void ILanePort.ToRepair(ReplicaWork work) => _receivers.Repair.Tell(work);

    void ILanePort.ToCoordinator(Token token, CoordinatorWork work) => _toCoordinators.Add(_receivers.Path.CoordinatorOf(token), work);

    bool ILanePort.TryAnswer(Answer answer)
    {
        var senders = _receivers.Path.Senders;
        if (SenderMark.SenderOf(answer.Number) is var sender && sender >= senders.Length) return false;
        _toSenders.Add(senders[sender], answer);
        return true;
    }

    void ILanePort.Reported(HintReport report) => _peers.CatchUp.Reported(_peer.ReplicaId, report);

    void ILanePort.IsBehind(long ringEpoch)
    {
        // One query for each ring is enough. It is repeated after a while, because the answer may have been lost.
        if (ringEpoch <= _askedForRing.Epoch && Now - _askedForRing.At < _node.Settings.LaneHeartbeat.TotalMilliseconds) return;
        _askedForRing = (ringEpoch, Now);
        _log.Debug("{0} uses ring {1}, this node ring {2}", _peer.Name, ringEpoch, RingEpoch);
        _receivers.RingKeeper.Tell(new RingBehind(_remote.Path.Address));
    }

    /// <summary>Sends at the end of the event loop's turn, so that all messages of the turn share frames.</summary>
    void ILanePort.SendSoon() => AtTurnEnd.Tell(Self, LanePump.Instance, TurnEnd.Send);

    void ILanePort.Report(string what, Exception? failure)
    {
        if (failure is null) _log.Warning("{0}", what);
        else _log.Error(failure, "{0}", what);
    }

    private void Flush()
    {
        _toStores.Flush(Self);
        _toCoordinators.Flush(Self);
        _toSenders.Flush(Self);
    }
}
