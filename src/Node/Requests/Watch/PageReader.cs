using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the listings and replays of all topics, one page at a time for each part of a topic.</summary>
/// <remarks>
/// Callers that request the same page before its read begins share that read. They then request the same next page, so watchers that are
/// reset together cost about as much as one. A caller never joins a read in progress, whose states may be older than those it has seen.
/// </remarks>
internal sealed class PageReader(WatchContext context)
{
    private const int ReadLimit = 64;

    /// <summary>The pause after a page has failed.</summary>
    private const long RetryMilliseconds = 500;

    /// <summary>The parts that have a page waiting or in progress.</summary>
    private readonly Dictionary<TopicPart, OrderedDictionary<PageQuery, List<Action<WatchPage>>>> _waiting = [];
    private readonly Queue<TopicPart> _ready = new();
    private int _reads;

    /// <summary>Requests a page. The callback is not called if the topic closes first.</summary>
    public void Request(WatchTopic topic, PageQuery query, Action<WatchPage> then)
    {
        var part = new TopicPart(topic, query.Part);
        if (!_waiting.TryGetValue(part, out var pages))
        {
            _waiting.Add(part, pages = []);
            _ready.Enqueue(part);
        }

        if (!pages.TryAdd(query, [then])) pages[query].Add(then);
    }

    /// <summary>Begins the reads that are ready.</summary>
    public void Flush()
    {
        while (_reads < ReadLimit && _ready.TryDequeue(out var part))
        {
            var pages = _waiting[part];
            if (part.Topic.IsClosed || pages.Count == 0)
            {
                _waiting.Remove(part);
                continue;
            }

            var (query, callers) = pages.GetAt(0);
            pages.RemoveAt(0);
            _reads++;
            new PageRead(context, part.Topic, query, page => OnPage(part, callers, page)).Begin();
        }
    }

    private void OnPage(TopicPart part, List<Action<WatchPage>> callers, WatchPage page)
    {
        _reads--;
        if (page.Failure is null) _ready.Enqueue(part);
        else context.Scheduler.After(RetryMilliseconds, () => _ready.Enqueue(part));
        foreach (var then in callers.Where(_ => !part.Topic.IsClosed)) then(page);
    }

    private readonly record struct TopicPart(WatchTopic Topic, KeyPart Part);
}
