using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends the messages of this node's clients to every broker, through one <see cref="PublishQueue"/> each. Its state belongs to the
/// first event loop.
/// </summary>
/// <remarks>
/// Nodes do not tell each other about their subscriptions, so there is no state to lose or to wait for: a subscription is effective
/// throughout the cluster as soon as its own node has it. In exchange, every node receives every message.
/// </remarks>
/// <param name="loop">The first event loop.</param>
/// <param name="link">Reaches the brokers.</param>
/// <param name="publishWait">How long a publisher waits for a peer that does not respond.</param>
/// <param name="meters">Counts dropped messages.</param>
internal sealed class Publisher(EventLoop loop, RedisLink link, TimeSpan publishWait, RedisMeters meters)
{
    /// <summary>The wait is counted in ticks, so that a pause of this process does not count against a peer.</summary>
    private const int TicksUntilOverdue = 10;

    private readonly ulong _stream = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>Only the queues that have messages.</summary>
    private readonly Dictionary<ReplicaId, PublishQueue> _queues = [];
    private ulong _lastSequence;
    private bool _isTicking;

    /// <summary>Completes on the calling loop, with the number of receivers. The messages of one loop keep their order.</summary>
    public ValueTask<long> PublishAsync(ChannelMessage message)
    {
        if (!loop.IsHere) return loop.CallAsync(PublishAsync, message);
        var publication = new Publication();
        foreach (var broker in link.Brokers())
        {
            if (!_queues.TryGetValue(broker, out var queue))
            {
                _queues.Add(broker, queue = new PublishQueue());
                _ = DrainAsync(broker, queue);
            }

            if (!queue.TryAdd(message, publication)) CountDropped(1);
        }

        if (!_isTicking) _ = TickAsync();
        publication.Report(0);
        return new(publication.Task);
    }

    private async Task DrainAsync(ReplicaId broker, PublishQueue queue)
    {
        // Let the other commands of this loop iteration join the first batch.
        await loop.DelayAsync(0);
        while (queue.HasQueued)
        {
            var reply = await link.AskAsync(broker, new ChannelPublish(_stream, ++_lastSequence, queue.TakeBatch())).ConfigureAwait(false);
            await loop.Resume();
            CountDropped(queue.Complete(reply));
        }

        _queues.Remove(broker);
    }

    private async Task TickAsync()
    {
        for (_isTicking = true; _queues.Count > 0;)
        {
            await loop.DelayAsync((int)(publishWait.TotalMilliseconds / TicksUntilOverdue));
            foreach (var (broker, queue) in _queues.ToList())
            {
                if (broker != link.Self && ++queue.Ticks > TicksUntilOverdue) CountDropped(queue.MarkOverdue());
            }
        }

        _isTicking = false;
    }

    private void CountDropped(int messages) => meters.DroppedMessages += messages;
}
