namespace AkkaKv.Node;

/// <summary>The components of a <see cref="WatchHub"/> that its topics and watchers use.</summary>
internal sealed class WatchContext
{
    public WatchContext(WatchEnvironment environment, IWatchPort port, IFeedListener changes, IResolverListener results)
    {
        Environment = environment;
        Scheduler = new WatchScheduler(environment, port);
        Feeds = new ChangeFeeds(environment, Scheduler, changes);
        Resolver = new KeyResolver(environment, Scheduler, results);
        Pages = new PageReader(this);
        Expiries = new ExpiryMonitor(this);
    }

    public WatchEnvironment Environment { get; }

    public WatchScheduler Scheduler { get; }

    public ChangeFeeds Feeds { get; }

    public KeyResolver Resolver { get; }

    public PageReader Pages { get; }

    public ExpiryMonitor Expiries { get; }

    /// <summary>The watchers that wait for a batch, in the order in which they began to wait.</summary>
    public LinkedList<Watcher> Waiting { get; } = [];

    public DeliveredStates Delivered { get; } = new();

    public Ring Ring => Resolver.Ring;

    public LogGaps Gaps { get; private set; } = null!;

    /// <summary>The number of changes that a replay requests from each member for one page.</summary>
    public int ReplayLimit { get; private set; }

    public Guid ClusterId => Ring.Document.ClusterId;

    public void UseRing(Ring ring)
    {
        Resolver.Ring = ring;
        Gaps = new LogGaps(ring, Environment.Self);
        ReplayLimit = ReplayFetch.LimitOf(ring, Environment.PageKeys);
        Feeds.UseRing(ring);
    }
}
