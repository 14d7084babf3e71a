using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Delivers published messages to this node's subscribers, and answers queries about them. Requests come from every node, including this
/// one, and run one at a time on the first event loop.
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

    /// <summary>About a millisecond of work, after which a loop serves its other clients.</summary>
    private const long StepsPerTurn = 256 * 1024;

    private readonly Queue<Job> _jobs = new();

    /// <summary>The latest sequence number of each publisher.</summary>
    private readonly Dictionary<ulong, ulong> _sequences = [];
    private readonly List<Receiver> _receivers = [];

    /// <summary>One queue for each loop that has had a receiver. Together, they hold one turn of work and one more message.</summary>
    private readonly List<DeliveryQueue> _deliveries = [];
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

        var counts = new int[publish.Messages.Length];
        for (var index = 0; index < counts.Length; index++)
        {
            Match(publish.Messages[index], index);
            if (_steps < StepsPerTurn && index < counts.Length - 1) continue;
            await Task.WhenAll(_deliveries.Select(queue => queue.DeliverAsync(counts, StepsPerTurn / _deliveries.Count)))
                .ConfigureAwait(false);
            await loop.Resume();
            await YieldIfDueAsync().ConfigureAwait(false);
        }

        return new ChannelCounts([.. counts]);
    }

    /// <summary>Adds a message to the delivery queues of its receivers.</summary>
    private void Match(ChannelMessage message, int index)
    {
        var removals = table.Removals;
        _steps += table.Match(message, _receivers);
        if (_receivers.Count == 0) return;
        _steps += _receivers.Count * DeliveryQueue.StepsOf(message);
        var matched = new MatchedMessage(message, index, rights.KeyOf(message.Channel.Span), removals);
        foreach (var receiver in _receivers) QueueOf(receiver.Subscriber.Session.Loop).Add(matched, receiver);
        _receivers.Clear();
    }

    private DeliveryQueue QueueOf(EventLoop target)
    {
        foreach (var queue in _deliveries)
        {
            if (queue.Loop == target) return queue;
        }

        // The broker's own loop delivers inline, so it comes last, when the others have been started.
        var added = new DeliveryQueue(target, table);
        _deliveries.Insert(target == loop ? _deliveries.Count : 0, added);
        return added;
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
