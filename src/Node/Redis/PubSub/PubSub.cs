using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The publish/subscribe components of a node. Used only on the listener's event loop.</summary>
/// <remarks>
/// <code>
/// PUBLISH -> Publisher -> PublishQueue -> ChannelLink -> Broker (on every node) -> SubscriptionTable -> connections
/// </code>
/// </remarks>
internal sealed class PubSub
{
    private const int ConnectPollMilliseconds = 20;
    private const int ConnectWaitMilliseconds = 2_000;

    private readonly EventLoop _loop;
    private readonly ChannelLink _link;
    private readonly Dictionary<RedisSession, Subscriber> _subscribers = [];
    private long? _firstSubscriptionAt;
    private bool _isConnected;

    public PubSub(EventLoop loop, ChannelLink link, RedisSettings settings, RedisMeters meters)
    {
        (_loop, _link) = (loop, link);
        Table = new SubscriptionTable(settings.SubscriptionBytes);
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
        if (_subscribers.TryGetValue(session, out var subscriber)) return subscriber;
        _subscribers.Add(session, subscriber = new Subscriber(session));
        session.Resetting += () =>
        {
            session.IsSubscribed = false;
            _subscribers.Remove(session);
            Table.RemoveAll(subscriber);
        };
        return subscriber;
    }

    public int CountOf(RedisSession session, SubscriptionKind kind) => _subscribers.GetValueOrDefault(session)?.NamesOf(kind).Count ?? 0;

    /// <summary>
    /// Delays the first subscriptions after a start until the peers have opened their lanes, because they would skip this node until then.
    /// It waits only briefly, since a peer may be down.
    /// </summary>
    public async ValueTask WaitForPeersAsync()
    {
        while (!_isConnected)
        {
            var now = Environment.TickCount64;
            _isConnected = _link.IsReachedByAll || now - (_firstSubscriptionAt ??= now) >= ConnectWaitMilliseconds;
            if (!_isConnected) await _loop.DelayAsync(ConnectPollMilliseconds);
        }
    }

    /// <summary>Sends a query to every broker. Leaves out those that turn out to be unreachable, as a publisher would.</summary>
    public async ValueTask<List<ReplicaReply>> QueryAsync(ChannelRequest query)
    {
        var replies = await Task.WhenAll(_link.Brokers().Select(broker => _link.AskAsync(broker, query))).ConfigureAwait(false);
        await _loop.Resume();
        return [.. replies.Where(reply => reply is not ReplicaRefusal { Reason: RefusalReason.Unreachable })];
    }
}
