using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads one page: collects candidate keys from the key indexes or the members' change logs, and then resolves them in order.
/// </summary>
/// <remarks>An ordinary listing would not do, because it can show a value that only a minority holds.</remarks>
internal sealed class PageRead(WatchContext context, WatchTopic topic, PageQuery query, Action<WatchPage> then)
{
    private const int WindowLimit = 32;

    /// <summary>The candidates in order, each with the members that have logged a change of it.</summary>
    private readonly SortedList<ReadOnlyMemory<byte>, List<ReplicaId>> _candidates = new(KeyComparer.Instance);
    private readonly Dictionary<int, (ResolvedKey? Key, RequestFailure? Failure)> _results = [];
    private readonly List<ResolvedKey> _keys = [];

    /// <summary>The first key that the candidates do not cover; empty if they reach the end.</summary>
    private ReadOnlyMemory<byte> _next;
    private int _pendingReplays;
    private int _started;
    private int _finished;
    private int _bytes;
    private bool _isDone;

    private int KeyLimit => context.Environment.PageKeys;

    public void Begin()
    {
        if (!topic.Filter.IsPrefix)
        {
            _candidates.Add(topic.Filter.Key, []);
            Advance();
        }
        else if (query.Since is { } token)
        {
            BeginReplay(token);
        }
        else
        {
            context.Scheduler.Coordinate(new ListCandidates(topic.Filter.Key, query.From, KeyLimit), OnCandidates);
        }
    }

    private void OnCandidates(IProtocolMessage response)
    {
        if (response is not CandidatePage page)
        {
            End(new WatchPage([], default) { Failure = (RequestFailure)response });
            return;
        }

        foreach (var key in page.Keys) _candidates.Add(key, []);
        _next = page.Next;
        Advance();
    }

    private void BeginReplay(PrefixToken token)
    {
        if (token.Configuration != context.Feeds.Configuration)
        {
            End(new WatchPage([], default) { IsExpired = true });
            return;
        }

        foreach (var (feed, position) in context.Feeds.All.Zip(token.Positions))
        {
            var member = feed.Member;
            if (!context.Environment.CanReach(member)) context.Feeds.Resubscribe(topic, member);
            if (!topic.IsConfirmedBy(member)) continue;
            _pendingReplays++;
            context.Scheduler.Send(member, new ChangeReplay(topic.Filter.Key, position, query.From), reply => OnReplay(member, reply));
        }

        if (_pendingReplays == 0) Advance();
    }

    private void OnReplay(ReplicaId member, IProtocolMessage response)
    {
        if (_isDone) return;
        switch (response)
        {
            case ReplicaKeys page:
                foreach (var key in page.Keys)
                {
                    if (!_candidates.TryAdd(key, [member])) _candidates[key].Add(member);
                }

                if (!page.IsEnd && (_next.IsEmpty || KeyBounds.Compare(page.Keys[^1], _next) < 0))
                    _next = KeyBounds.After(page.Keys[^1].Span);
                break;
            case ReplicaRefusal { Reason: RefusalReason.Changed }:
                End(new WatchPage([], default) { IsExpired = true });
                return;
            default:
                // The other owners have logged every change that a majority committed. The rest must wait until the member returns.
                if (!topic.IsClosed) context.Feeds.Resubscribe(topic, member);
                break;
        }

        if (--_pendingReplays > 0) return;
        while (!_next.IsEmpty && KeyBounds.Compare(_candidates.Keys[^1], _next) >= 0) _candidates.RemoveAt(_candidates.Count - 1);
        Advance();
    }

    private void Advance()
    {
        RequestFailure? failure = null;
        while (!IsFull() && _results.Remove(_finished, out var result) && (failure = result.Failure) is null)
        {
            _finished++;
            if (!result.Key!.Exists && topic.Filter.IsPrefix && query.Since is null) continue;
            _keys.Add(result.Key);
            _bytes += result.Key.Bytes;
        }

        if (failure is not null || IsFull() || _finished == _candidates.Count)
        {
            var next = _finished < _candidates.Count ? _candidates.Keys[_finished] : _next;
            End(new WatchPage(_keys, next) { Failure = _finished == 0 ? failure : null });
            return;
        }

        // The window opens gradually, because the size of a value is unknown until it arrives.
        while (_started < Math.Min(_candidates.Count, KeyLimit) && _started - _finished < Math.Min(WindowLimit, 4 + _finished))
        {
            var index = _started++;
            context.Resolver.Read(_candidates.Keys[index], _candidates.Values[index], (key, error) =>
            {
                _results.Add(index, (key, error));
                if (!_isDone) Advance();
            });
        }

        bool IsFull() => _finished == KeyLimit || _bytes >= TopicEvents.BatchBytes;
    }

    private void End(WatchPage page)
    {
        _isDone = true;
        then(page);
    }
}
