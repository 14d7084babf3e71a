using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the batches of one watch, one for each <see cref="Watcher.Read"/>. Implementations never call the hub.</summary>
internal interface IWatchConsumer
{
    /// <summary>False if the consumer can resume a failed watch only at this node.</summary>
    bool CanMove { get; }

    void OnBatch(WatchBatch batch);

    /// <summary>Ends the watch. It can be called at any time, and the consumer then closes the watcher.</summary>
    void OnFailure(RequestFailure failure);
}

/// <summary>One watch: a cursor in its topic's events, and the pages that it still needs. It holds no events of its own.</summary>
internal abstract class Watcher
{
    protected static readonly WatchCaughtUp CaughtUp = new();

    private readonly IWatchConsumer _consumer;
    private readonly LinkedListNode<Watcher> _waiting;

    /// <summary>Identifies the latest page request. The results of earlier ones are ignored.</summary>
    private int _pageRequest;
    private bool _isAwaitingPage;
    private bool _hasResponded;
    private bool _isEnded;

    protected Watcher(WatchContext context, WatchTopic topic, WatchKeys request, IWatchConsumer consumer)
    {
        (Context, Topic, Request, _consumer) = (context, topic, request, consumer);
        _waiting = new LinkedListNode<Watcher>(this);
    }

    public WatchTopic Topic { get; }

    /// <summary>The keys of a prefix that it watches.</summary>
    public KeyPart Part => Topic.Filter.IsPrefix ? Request.Part : default;

    /// <summary>When the pending <see cref="Read"/> began, in monotonic milliseconds.</summary>
    public long WaitingSince { get; private set; }

    /// <inheritdoc cref="IWatchConsumer.CanMove"/>
    public bool CanMove => _consumer.CanMove;

    protected WatchContext Context { get; }

    protected WatchKeys Request { get; }

    private bool IsWaiting => _waiting.List is not null;

    /// <summary>Requests the next batch.</summary>
    public void Read()
    {
        if (_isEnded) return;
        Invariant.Assert(!IsWaiting);
        WaitingSince = Context.Environment.Now;
        Context.Waiting.AddLast(_waiting);
        Advance();
    }

    /// <summary>Sends the next batch or requests the next page, if the consumer is waiting.</summary>
    public void Advance()
    {
        if (IsWaiting && !_isAwaitingPage) Serve();
    }

    /// <summary>Ends a wait that has lasted for the progress interval.</summary>
    public void ReportProgress()
    {
        // The first read of a key has no token yet. It can only take this long if it is queued behind too many others.
        if (_hasResponded || Topic.Filter.IsPrefix) Send([]);
        else Fail(Context.Environment.Meters.Refuse(Overloaded.Of(OverloadReason.Watches, 1_000)));
    }

    public void Fail(RequestFailure failure)
    {
        if (_isEnded) return;
        End();
        _consumer.OnFailure(failure);
    }

    public void End()
    {
        _isEnded = true;
        if (IsWaiting) Context.Waiting.Remove(_waiting);
    }

    /// <summary>Calls <see cref="Send"/> or <see cref="RequestPage"/> if there is something to do.</summary>
    protected abstract void Serve();

    /// <summary>Handles the requested page while the consumer is waiting.</summary>
    protected abstract void OnPage(WatchPage page);

    /// <summary>Called when the requested page has failed. Returns true if the watcher can continue without it.</summary>
    protected virtual bool TrySkipPage() => false;

    /// <summary>The token that is valid after the events sent so far.</summary>
    protected abstract string NextToken();

    protected void Send(ImmutableArray<WatchEvent> events)
    {
        Context.Waiting.Remove(_waiting);
        _hasResponded = true;
        if (!events.IsEmpty) Context.Environment.Meters.WatchEvents.Add(events.Length);
        _consumer.OnBatch(new WatchBatch(events, NextToken()));
    }

    /// <summary>Requests a page. The watcher receives no events meanwhile, because they could be newer than the page.</summary>
    protected void RequestPage(PageQuery query)
    {
        var request = ++_pageRequest;
        _isAwaitingPage = true;
        Context.Pages.Request(Topic, query, page =>
        {
            if (request != _pageRequest) return;
            _isAwaitingPage = false;
            // A page is not kept for a consumer that is busy with a progress batch. An established watch outlasts failures.
            if (IsWaiting && page.Failure is null) OnPage(page);
            else if (page.Failure is { } failure and not Overloaded && !TrySkipPage() && !_hasResponded) Fail(failure);
            Advance();
        });
    }

    protected void CancelPage() => (_pageRequest, _isAwaitingPage) = (_pageRequest + 1, false);
}
