using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A message that has receivers. The loops of those receivers share it.</summary>
/// <param name="Message">The message.</param>
/// <param name="Index">Its position in its batch.</param>
/// <param name="Key">The key that a receiver must be allowed to read.</param>
/// <param name="Removals">The value of <see cref="SubscriptionTable.Removals"/> before the message was matched.</param>
internal sealed record MatchedMessage(ChannelMessage Message, int Index, byte[] Key, long Removals)
{
    private static readonly RespValue _message = RespValue.Bulk("message");
    private static readonly RespValue _shardMessage = RespValue.Bulk("smessage");
    private static readonly RespValue _patternMessage = RespValue.Bulk("pmessage");

    private readonly RespValue _push =
        RespValue.Push(Message.IsSharded ? _shardMessage : _message, RespValue.Bulk(Message.Channel), RespValue.Bulk(Message.Payload));

    /// <summary>What a subscriber of a pattern receives or, if that is null, a subscriber of the channel.</summary>
    public RespValue ToPush(ReadOnlyMemory<byte>? pattern) =>
        pattern is { } name ? RespValue.Push(_patternMessage, RespValue.Bulk(name), _push.Items[1], _push.Items[2]) : _push;
}

/// <summary>The messages for the subscribers of one event loop. The broker fills it, and then waits while that loop empties it.</summary>
internal sealed class DeliveryQueue(EventLoop loop, SubscriptionTable table)
{
    private const int StepsPerPush = 64;
    private const int PayloadBytesPerStep = 16;

    private static readonly RespValue _revoked =
        RespValue.Error("NOPERM The user no longer has the read right to a subscribed channel.");

    private readonly Queue<(MatchedMessage Message, Receiver Receiver)> _waiting = new();
    private long _steps;

    public EventLoop Loop => loop;

    /// <summary>The work of pushing a message to one subscriber.</summary>
    public static long StepsOf(ChannelMessage message) => StepsPerPush + (message.Payload.Length / PayloadBytesPerStep);

    public void Add(MatchedMessage message, Receiver receiver) => _waiting.Enqueue((message, receiver));

    /// <summary>Yields between receivers, so that their sockets send the first copies before the others fill the output budget.</summary>
    /// <param name="counts">The number of receivers of each message in the batch. All loops add to it.</param>
    /// <param name="stepsPerTurn">This loop's share of a turn. The loops write at the same time, into the same budget.</param>
    public async Task DeliverAsync(int[] counts, long stepsPerTurn)
    {
        if (_waiting.Count == 0) return;
        await loop.Resume();
        while (_waiting.TryDequeue(out var next))
        {
            if (TryPush(next.Message, next.Receiver)) Interlocked.Increment(ref counts[next.Message.Index]);
            _steps += StepsOf(next.Message.Message);
            if (_steps < stepsPerTurn) continue;
            _steps = 0;
            await loop.DelayAsync(0);
        }
    }

    private bool TryPush(MatchedMessage matched, Receiver receiver)
    {
        var (subscriber, pattern) = receiver;
        if (table.Removals != matched.Removals && !subscriber.IsSubscribed(matched.Message, pattern)) return false;
        var connection = subscriber.Session.Connection;
        if (!connection.MayRead(matched.Key))
        {
            // The right has been revoked. A subscriber that stayed connected would not learn that it misses messages.
            if (!ChannelRights.IsOpenToAll(matched.Message.Channel.Span)) connection.Close(_revoked);
            return false;
        }

        connection.Push(matched.ToPush(pattern));
        return true;
    }
}
