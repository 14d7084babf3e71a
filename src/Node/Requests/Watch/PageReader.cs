namespace AkkaKv.Node;

/// <summary>Runs the listings and replays of all topics, one page per topic at a time.</summary>
/// <remarks>
/// Callers that request the same page before its read begins share that read. They then request the same next page, so watchers that are
/// reset together cost about as much as one. A caller never joins a read in progress, whose states may be older than those it has seen.
/// </remarks>
internal sealed class PageReader(WatchContext context)
{
    private const int ReadLimit = 64;

    /// <summary>The pause after a topic's page has failed.</summary>
    private const long RetryMilliseconds = 500;

    /// <summary>The topics that have a page waiting or in progress.</summary>
    private readonly Dictionary<WatchTopic, OrderedDictionary<PageQuery, List<Action<WatchPage>>>> _waiting = [];
    private readonly Queue<WatchTopic> _ready = new();
    private int _reads;

    /// <summary>Requests a page. The callback is not called if the topic closes first.</summary>
    public void Request(WatchTopic topic, PageQuery query, Action<WatchPage> then)
    {
        if (!_waiting.TryGetValue(topic, out var pages))
        {
            _waiting.Add(topic, pages = []);
            _ready.Enqueue(topic);
        }

        if (!pages.TryAdd(query, [then])) pages[query].Add(then);
    }

    /// <summary>Begins the reads that are ready.</summary>
    public void Flush()
    {
        while (_reads < ReadLimit && _ready.TryDequeue(out var topic))
        {
            var pages = _waiting[topic];
            if (topic.IsClosed || pages.Count == 0)
            {
                _waiting.Remove(topic);
                continue;
            }

            var (query, callers) = pages.GetAt(0);
            pages.RemoveAt(0);
            _reads++;
            new PageRead(context, topic, query, page => OnPage(topic, callers, page)).Begin();
        }
    }

    private void OnPage(WatchTopic topic, List<Action<WatchPage>> callers, WatchPage page)
    {
        _reads--;
        if (page.Failure is null) _ready.Enqueue(topic);
        else context.Scheduler.After(RetryMilliseconds, () => _ready.Enqueue(topic));
        foreach (var then in callers.Where(_ => !topic.IsClosed)) then(page);
    }
}
