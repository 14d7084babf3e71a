using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Delivers published messages to this node's subscribers, and answers queries about them. Requests come from every node, including this
/// one, and run one at a time on the listener's event loop.
/// </summary>
/// <remarks>
/// A response is sent only after the messages are in the subscribers' output buffers. The count that <c>PUBLISH</c> returns is therefore
/// exact, and a later <c>UNSUBSCRIBE</c> cannot take a counted message away.
/// </remarks>
internal sealed class Broker(EventLoop loop, SubscriptionTable table, ChannelRights rights)
{
    /// <summary>The maximum size of the names in a query or its response, counting <see cref="NameOverheadBytes"/> for each.</summary>
    public const int NamesLimitBytes = 4 * 1024 * 1024;
    public const int NameOverheadBytes = 8;

    /// <summary>Queries are rejected at half of this limit, so that they cannot crowd out messages.</summary>
    private const int QueueLimit = 2048;
    private const int StreamsLimit = 4096;

    /// <summary>About a millisecond of work, after which the loop serves its other clients.</summary>
    private const long StepsPerTurn = 256 * 1024;
    private const int StepsPerPush = 64;
    private const int PayloadBytesPerStep = 16;

    private static readonly RespValue _message = RespValue.Bulk("message");
    private static readonly RespValue _shardMessage = RespValue.Bulk("smessage");
    private static readonly RespValue _patternMessage = RespValue.Bulk("pmessage");
    private static readonly RespValue _revoked =
        RespValue.Error("NOPERM The user no longer has the read right to a subscribed channel.");

    private readonly Queue<Job> _jobs = new();

    /// <summary>The latest sequence number of each publisher.</summary>
    private readonly Dictionary<ulong, ulong> _sequences = [];
    private readonly List<Receiver> _receivers = [];
    private long _steps;

    private sealed class Job(Broker broker, ChannelRequest request) : TaskCompletionSource<ReplicaReply>
    {
        public Broker Broker => broker;

        public ChannelRequest Request => request;
    }

    /// <summary>Queues a request. Thread-safe. The task completes on the loop.</summary>
    public Task<ReplicaReply> HandleAsync(ChannelRequest request)
    {
        var job = new Job(this, request);
        loop.Post(static job => ((Job)job).Broker.Enqueue((Job)job), job);
        return job.Task;
    }

    private void Enqueue(Job job)
    {
        if (_jobs.Count >= (job.Request is ChannelPublish ? QueueLimit : QueueLimit / 2))
        {
            job.SetResult(new ReplicaRefusal(RefusalReason.Overloaded, "its publish/subscribe queue is full"));
            return;
        }

        _jobs.Enqueue(job);
        if (_jobs.Count == 1) _ = RunAsync();
    }

    private async Task RunAsync()
    {
        while (_jobs.TryPeek(out var job))
        {
            await YieldIfDueAsync().ConfigureAwait(false);
            var reply = job.Request switch
            {
                ChannelPublish publish => await DeliverAsync(publish).ConfigureAwait(false),
                ChannelCountQuery query => new ChannelCounts([.. query.Names.Select(name => table.CountOf(query.Kind, name))]),
                _ => List((ChannelListQuery)job.Request),
            };
            _jobs.Dequeue();
            job.SetResult(reply);
        }
    }

    private async ValueTask YieldIfDueAsync()
    {
        if (_steps < StepsPerTurn) return;
        _steps = 0;
        await loop.DelayAsync(0);
    }

    private async ValueTask<ReplicaReply> DeliverAsync(ChannelPublish publish)
    {
        // A sender that has given up on a batch sends the next one, which can overtake it on the lane.
        if (publish.Sequence <= _sequences.GetValueOrDefault(publish.Stream))
            return new ReplicaRefusal(RefusalReason.Expired, "later messages have already been delivered");
        if (_sequences.Count == StreamsLimit) _sequences.Clear();
        _sequences[publish.Stream] = publish.Sequence;

        var counts = ImmutableArray.CreateBuilder<int>(publish.Messages.Length);
        foreach (var message in publish.Messages)
        {
            counts.Add(await DeliverAsync(message).ConfigureAwait(false));
            await YieldIfDueAsync().ConfigureAwait(false);
        }

        return new ChannelCounts(counts.MoveToImmutable());
    }

    /// <summary>Yields between receivers, so that their sockets send the first copies before the others fill the output budget.</summary>
    private async ValueTask<int> DeliverAsync(ChannelMessage message)
    {
        // Pushing can close a connection, which changes the table, so collect the receivers first.
        _steps += table.Match(message, _receivers);
        if (_receivers.Count == 0) return 0;
        var key = rights.KeyOf(message.Channel.Span);
        var (channel, payload) = (RespValue.Bulk(message.Channel), RespValue.Bulk(message.Payload));
        var push = RespValue.Push(message.IsSharded ? _shardMessage : _message, channel, payload);
        var (count, hasYielded) = (0, false);
        foreach (var (subscriber, pattern) in _receivers)
        {
            hasYielded |= _steps >= StepsPerTurn;
            await YieldIfDueAsync().ConfigureAwait(false);
            _steps += StepsPerPush + (message.Payload.Length / PayloadBytesPerStep);

            // A client may have unsubscribed while the loop served other work.
            if (hasYielded ? !subscriber.IsSubscribed(message, pattern) : subscriber.IsEmpty) continue;
            var connection = subscriber.Session.Connection;
            if (!connection.MayRead(key))
            {
                // The right has been revoked. A subscriber that stayed connected would not learn that it misses messages.
                if (!ChannelRights.IsOpenToAll(message.Channel.Span)) connection.Close(_revoked);
                continue;
            }

            count++;
            connection.Push(pattern is { } name ? RespValue.Push(_patternMessage, RespValue.Bulk(name), channel, payload) : push);
        }

        _receivers.Clear();
        return count;
    }

    private ChannelNames List(ChannelListQuery query)
    {
        var names = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
        var (steps, bytes) = (SubscriptionTable.StepsLimit, 0);
        _steps += StepsPerTurn;
        foreach (var name in table.NamesOf(query.Kind))
        {
            if (Glob.IsMatch(query.Pattern.Span, name.Span, ref steps))
            {
                names.Add(name);
                bytes += name.Length + NameOverheadBytes;
            }

            if (steps < 0 || bytes > NamesLimitBytes) return new ChannelNames([], IsTooLarge: true);
        }

        return new ChannelNames(names.DrainToImmutable(), IsTooLarge: false);
    }
}
