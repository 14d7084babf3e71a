using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The publish/subscribe components of a node. Thread-safe. Its methods complete on the calling event loop.</summary>
/// <remarks>
/// <code>
/// PUBLISH -> Publisher -> PublishQueue -> RedisLink -> Broker (on every node) -> DeliveryQueue (for each loop) -> connections
/// </code>
/// </remarks>
internal sealed class PubSub
{
    private const int ConnectPollMilliseconds = 20;
    private const int ConnectWaitMilliseconds = 2_000;

    private readonly RedisLink _link;

    /// <summary>When subscriptions stop waiting for peers. The first subscription sets it.</summary>
    private readonly Lazy<long> _connectDeadline = new(() => Environment.TickCount64 + ConnectWaitMilliseconds);
    private volatile bool _isConnected;

    public PubSub(EventLoop loop, RedisLink link, RedisSettings settings, RedisMeters meters, MemoryAccountant memory)
    {
        _link = link;
        Table = new SubscriptionTable(memory.Open("subscriptions", settings.SubscriptionBytes, settings.AreSubscriptionsAutomatic));
        Rights = new ChannelRights(Encoding.UTF8.GetBytes(settings.ChannelPrefix));
        Publisher = new Publisher(loop, link, settings.PublishWait, meters);
        link.Broker = new Broker(loop, Table, Rights).HandleAsync;
    }

    public SubscriptionTable Table { get; }

    public ChannelRights Rights { get; }

    public Publisher Publisher { get; }

    /// <summary>The subscriptions of a connection. They end when it is reset or closed.</summary>
    public Subscriber SubscriberOf(RedisSession session)
    {
        if (session.Subscriber is { } existing) return existing;
        var subscriber = session.Subscriber = new Subscriber(session);
        session.Resetting += () =>
        {
            (session.IsSubscribed, session.Subscriber) = (false, null);
            Table.RemoveAll(subscriber);
        };
        return subscriber;
    }

    /// <summary>
    /// Delays the first subscriptions after a start until the peers have opened their lanes, because they would skip this node until then.
    /// It waits only briefly, since a peer may be down.
    /// </summary>
    public async ValueTask WaitForPeersAsync()
    {
        while (!_isConnected)
        {
            if (_link.IsReachedByAll || Environment.TickCount64 >= _connectDeadline.Value) _isConnected = true;
            else await LoopAwaiters.CallingLoop.DelayAsync(ConnectPollMilliseconds);
        }
    }

    /// <summary>Sends a query to every broker. Leaves out those that turn out to be unreachable, as a publisher would.</summary>
    public async ValueTask<List<ReplicaReply>> QueryAsync(ChannelRequest query)
    {
        var caller = LoopAwaiters.CallingLoop;
        var replies = await Task.WhenAll(_link.Brokers().Select(broker => _link.AskAsync(broker, query))).ConfigureAwait(false);
        await caller.Resume();
        return [.. replies.Where(reply => reply is not ReplicaRefusal { Reason: RefusalReason.Unreachable })];
    }
}
