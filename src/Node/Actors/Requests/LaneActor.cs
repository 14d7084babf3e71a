using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Dispatches the messages that every lane to a peer handles: its traffic, and its timer.</summary>
internal abstract class LaneActor : ActorBase, IWithTimers
{
    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        // The most frequent messages come first.
        switch (message)
        {
            case LaneFrame frame:
                OnFrame(frame);
                return true;
            case Batch<LaneWork> batch:
                foreach (var work in batch.Span) OnWork(work);
                batch.Dispose();
                return true;
            case LaneWork work:
                OnWork(work);
                return true;
            case Batch<WorkResponse> batch:
                foreach (var response in batch.Span) OnResponse(response);
                batch.Dispose();
                return true;
            case WorkResponse response:
                OnResponse(response);
                return true;
            case LanePump:
                OnPump();
                return true;
            case LaneAck ack:
                OnAck(ack);
                return true;
            case FrameProgress:
                OnFrameProgress();
                return true;
            case LaneTick:
                OnTick();
                return true;
            default:
                return ReceiveControl(message);
        }
    }

    /// <summary>Handles a message about the lane's connections, sessions or ring. Returns false for any other.</summary>
    protected abstract bool ReceiveControl(object message);

    protected abstract void OnWork(in LaneWork work);

    protected abstract void OnResponse(WorkResponse response);

    protected abstract void OnPump();

    protected abstract void OnAck(LaneAck ack);

    protected abstract void OnFrame(LaneFrame frame);

    protected abstract void OnFrameProgress();

    protected abstract void OnTick();
}
