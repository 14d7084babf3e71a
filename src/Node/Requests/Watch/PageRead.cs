using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads one page: collects candidate keys from the key indexes or the members' change logs, and then resolves them in order.
/// </summary>
/// <remarks>An ordinary listing would not do, because it can show a value that only a minority holds.</remarks>
internal sealed class PageRead(WatchContext context, WatchTopic topic, PageQuery query, Action<WatchPage> then)
{
    private const int WindowLimit = 128;

    /// <summary>The maximum number of candidates that a listing requests to find those of one part.</summary>
    private const int CandidateLimit = 4_096;

    private readonly Dictionary<int, (ResolvedKey? Key, RequestFailure? Failure)> _results = [];
    private readonly List<ResolvedKey> _keys = [];

    /// <summary>The candidates in order, each with the last entry of every member that has logged a change of it.</summary>
    private OrderedDictionary<ReadOnlyMemory<byte>, List<ChangeReport>> _candidates = new(KeyComparer.Instance);

    /// <summary>Except for a replay, the position of each candidate in the index.</summary>
    private readonly List<ReadOnlyMemory<byte>> _positions = [];

    /// <summary>The owners that the read of a listed key must include. Most keys have no entry.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, ImmutableArray<ReplicaId>> _sources = new(KeyComparer.Instance);

    /// <summary>Except for a replay, the first position that the candidates do not cover; empty if they reach the end.</summary>
    private ReadOnlyMemory<byte> _next;
    private ReplayPage? _replay;
    private int _started;
    private int _finished;
    private int _bytes;
    private bool _isDone;

    private int KeyLimit => context.Environment.PageKeys;

    private int WantedKeys => Math.Min(KeyLimit * Math.Max(1, query.Part.Count), CandidateLimit);

    private long NowSeconds => context.Environment.WallTime / 1_000;

    public void Begin()
    {
        if (!topic.Filter.IsPrefix)
        {
            Add(topic.Filter.Key, position: default);
            Advance();
        }
        else if (query is Listing listing)
        {
            List(new ListCandidates(topic.Filter.Key, listing.From, WantedKeys) { ExpiredSince = listing.ExpiredSince }, AddKeys);
        }
        else if (query is Expirations period)
        {
            // It is unknown what share of a feed's entries a longer prefix has.
            var wanted = topic.Filter.Key.Length > period.Index.Prefix.Length ? CandidateLimit : WantedKeys;
            List(new ListCandidates(topic.Filter.Key, period.From, wanted) { Index = period.Index }, page => AddDue(period, page));
        }
        else
        {
            new ReplayFetch(context, topic, (Replay)query, OnChanges).Begin();
        }
    }

    private void List(ListCandidates request, Action<CandidatePage> add) => context.Scheduler.Coordinate(request, response =>
    {
        if (response is not CandidatePage page)
        {
            End(new WatchPage([]) { Failure = (RequestFailure)response });
            return;
        }

        _next = page.Next;
        add(page);
        Advance();
    });

    private void AddKeys(CandidatePage page)
    {
        foreach (var (key, sources) in page.Keys.Where(listed => query.Part.Contains(listed.Key.Span)))
        {
            Add(key, position: key);
            if (!sources.IsEmpty) _sources[key] = sources;
        }
    }

    private void AddDue(Expirations period, CandidatePage page)
    {
        foreach (var (entry, _) in page.Keys)
        {
            var key = IndexEntry.KeyOf(entry);
            if (!key.Span.StartsWith(topic.Filter.Key.Span) || !query.Part.Contains(key.Span) || !topic.IsWatched(key.Span)) continue;
            if (period.EndsBefore(entry))
            {
                _next = entry;
                return;
            }

            Add(key, entry);
        }
    }

    private void Add(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> position)
    {
        if (_candidates.TryAdd(key, [])) _positions.Add(position);
    }

    private void OnChanges(ReplayPage? replay)
    {
        if (replay is null)
        {
            End(new WatchPage([]) { Failure = Overloaded.Of(OverloadReason.Watches, 500) });
        }
        else if (context.Gaps.AreTooMany(replay.WithGaps(NowSeconds)))
        {
            End(new WatchPage([]));
        }
        else
        {
            (_replay, _candidates) = (replay, replay.Candidates(KeyLimit));
            Advance();
        }
    }

    private void Advance()
    {
        RequestFailure? failure = null;
        while (!IsFull() && _results.Remove(_finished, out var result) && (failure = result.Failure) is null)
        {
            _finished++;
            if (!IsInPage(result.Key!)) continue;
            _keys.Add(result.Key!);
            _bytes += result.Key!.Bytes;
        }

        if (failure is not null || IsFull() || _finished == _candidates.Count)
        {
            End(failure is not null && _finished == 0 ? new WatchPage([]) { Failure = failure } : FinishedPage());
            return;
        }

        // The window opens gradually, because the size of a value is unknown until it arrives.
        while (_started < Math.Min(_candidates.Count, KeyLimit) && _started - _finished < Math.Min(WindowLimit, 4 + _finished))
        {
            var index = _started++;
            var (key, entries) = _candidates.GetAt(index);
            var sources = _sources.GetValueOrDefault(key, []);
            context.Resolver.Read(key, entries, sources, (resolved, error) =>
            {
                if (resolved is { Exists: false } && resolved.Unread.Any(sources.Contains)) error = HintCoverage.Failure;
                _results.Add(index, (resolved, error));
                if (!_isDone) Advance();
            });
        }

        bool IsFull() => _finished == KeyLimit || _bytes >= TopicEvents.BatchBytes;
    }

    private bool IsInPage(ResolvedKey key) => query switch
    {
        Listing => key.Exists || !topic.Filter.IsPrefix,
        Expirations period => period.Includes(key),
        _ => true,
    };

    private WatchPage FinishedPage()
    {
        if (_replay?.After(_keys, NowSeconds) is var (token, isLast)) return new WatchPage(_keys) { Token = token, IsLast = isLast };
        var next = _finished < _candidates.Count ? _positions[_finished] : _next;
        return new WatchPage(_keys) { Next = next, IsLast = next.IsEmpty || (query is Expirations period && period.EndsBefore(next)) };
    }

    private void End(WatchPage page)
    {
        _isDone = true;
        then(page);
    }
}
