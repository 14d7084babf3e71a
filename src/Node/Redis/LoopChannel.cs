using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes items from one event loop to another, in order. The items of an iteration share one wake-up.</summary>
/// <remarks>The caller must bound the items in transit, and must not use an item after sending it.</remarks>
/// <param name="source">The only loop that sends.</param>
/// <param name="target">The loop that receives.</param>
/// <param name="receive">Handles an item on the target. It must not throw.</param>
internal sealed class LoopChannel<T>(EventLoop source, EventLoop target, Action<T> receive)
{
    /// <summary>A batch of this size is sent at once, so that the target can start on it.</summary>
    private const int FullBatch = 256;

    private readonly List<T> _pending = [];

    private readonly Action<object> _receiveBatch = batch =>
    {
        foreach (var item in (T[])batch) receive(item);
    };

    public void Send(T item)
    {
        Invariant.Assert(source.IsHere);
        _pending.Add(item);
        if (_pending.Count == 1) source.Post(LoopStage.Send, static channel => ((LoopChannel<T>)channel).Flush(), this);
        else if (_pending.Count == FullBatch) Flush();
    }

    private void Flush()
    {
        if (_pending.Count == 0) return;
        target.Post(_receiveBatch, _pending.ToArray());
        _pending.Clear();
    }
}
