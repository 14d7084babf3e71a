using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A prefix whose changes are written to a journal.</summary>
internal sealed class LoggedPrefix(ChangeJournal journal, ReadOnlyMemory<byte> prefix)
{
    public ChangeJournal Journal => journal;

    public ReadOnlyMemory<byte> Prefix => prefix;

    /// <summary>The journal has every change of the prefix after this position.</summary>
    public long CompleteAfter { get; set; }

    /// <inheritdoc cref="Coverage.CompleteAfterTime"/>
    public long CompleteAfterTime { get; set; } = Coverage.UnknownTime;

    /// <summary>True if it is no longer needed. It is still logged until its coverage has been deleted from the disk.</summary>
    public bool IsRetired { get; set; }

    /// <summary>For a watched prefix without a session, since when it has had none, in monotonic milliseconds.</summary>
    public LinkedListNode<(LoggedPrefix Prefix, long At)>? Abandoned { get; set; }

    public Coverage Coverage => new(journal.Id, prefix, CompleteAfter, CompleteAfterTime);
}

/// <summary>Decides which prefixes a node logs, and in which journals. It does no I/O. Not thread-safe.</summary>
/// <remarks>
/// Invariant: the coverage on disk never claims a change that its journal lacks. A prefix is therefore logged before its coverage is
/// written and until that is deleted, and its coverage is raised before its rows are removed.
/// </remarks>
internal sealed class LoggedPrefixes
{
    /// <summary>The position before a member's first change.</summary>
    public const long Beginning = 1;

    /// <summary>The maximum number of prefixes that are logged without having a session.</summary>
    private const int AbandonedLimit = 65_536;

    private readonly ReplicaId _self;
    private readonly WatchSettings _settings;
    private readonly Dictionary<long, ChangeJournal> _journals = [];
    private readonly FilterIndex<LoggedPrefix> _watched = new();
    private readonly List<LoggedPrefix> _feeds = [];
    private readonly LinkedList<(LoggedPrefix Prefix, long At)> _abandoned = [];
    private readonly HashSet<LoggedPrefix> _unsaved = [];

    public LoggedPrefixes(ReplicaId self, WatchSettings settings)
    {
        (_self, _settings) = (self, settings);
        Watches = JournalOf(ChangeJournal.WatchesId);
    }

    public bool IsEmpty => _watched.Count == 0 && _feeds.Count == 0;

    public bool HasUnsaved => _unsaved.Count > 0;

    public Dictionary<long, ChangeJournal>.ValueCollection Journals => _journals.Values;

    public IEnumerable<LoggedPrefix> Feeds => _feeds.Where(feed => !feed.IsRetired);

    private ChangeJournal Watches { get; }

    public ChangeJournal JournalOf(long id)
    {
        if (!_journals.TryGetValue(id, out var journal)) _journals.Add(id, journal = new ChangeJournal(_self, id));
        return journal;
    }

    /// <summary>Continues to log a prefix whose coverage is on disk. A feed keeps its rows until a ring sets its limits.</summary>
    public void Restore(Coverage coverage, long now)
    {
        var prefix = Add(JournalOf(coverage.Journal), coverage.Prefix, coverage.CompleteAfter);
        prefix.CompleteAfterTime = coverage.CompleteAfterTime;
        _unsaved.Remove(prefix);
        if (prefix.Journal == Watches) prefix.Abandoned = _abandoned.AddLast((prefix, now));
        else prefix.Journal.LimitBytes = long.MaxValue;
    }

    /// <summary>Replaces the contents of a list with the logged prefixes of a key, and returns the list.</summary>
    public List<LoggedPrefix> Match(ReadOnlyMemory<byte> key, List<LoggedPrefix> matches)
    {
        _watched.Match(key, matches);
        foreach (var feed in _feeds)
        {
            if (key.Span.StartsWith(feed.Prefix.Span)) matches.Add(feed);
        }

        return matches;
    }

    /// <summary>Starts and stops the feeds.</summary>
    /// <param name="feeds">All feeds.</param>
    /// <param name="position">The position after which a new feed is complete.</param>
    /// <param name="time">The time of that position, in Unix milliseconds.</param>
    public void Declare(IReadOnlyCollection<Feed> feeds, long position, long time)
    {
        foreach (var dropped in _feeds.Where(logged => !feeds.Any(feed => feed.Id == logged.Journal.Id))) Retire(dropped);
        foreach (var feed in feeds)
        {
            var journal = JournalOf(feed.Id);
            (journal.Retention, journal.LimitBytes) = (feed.Retention, feed.LimitBytes);
            if (_feeds.Exists(logged => logged.Journal == journal)) continue;
            Add(journal, feed.Prefix.AsMemory(), position).CompleteAfterTime = time;
        }
    }

    /// <summary>Logs a prefix until the resume window has passed after <see cref="Abandon"/>.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="position">The position after which it is complete, unless it is being logged already.</param>
    public void Watch(ReadOnlyMemory<byte> prefix, long position)
    {
        if (_watched.Find(new KeyFilter(prefix, IsPrefix: true)) is not { } logged)
        {
            var shorter = _watched.Match(prefix, []).Select(covering => covering.CompleteAfter);
            Add(Watches, prefix.ToArray(), shorter.Append(position).Min());
            return;
        }

        if (logged.Abandoned is { } abandoned) _abandoned.Remove(abandoned);
        if (logged.IsRetired) _unsaved.Add(logged);
        (logged.Abandoned, logged.IsRetired) = (null, false);
    }

    public void Abandon(ReadOnlyMemory<byte> prefix, long now)
    {
        var logged = _watched.Find(new KeyFilter(prefix, IsPrefix: true))!;
        logged.Abandoned = _abandoned.AddLast((logged, now));
        if (_abandoned.Count > AbandonedLimit) Retire(_abandoned.First!.Value.Prefix);
    }

    /// <summary>Retires the prefixes whose resume window has passed.</summary>
    public void Sweep(long now)
    {
        while (_abandoned.First is { Value: var first } && now - first.At >= _settings.ResumeWindow.TotalMilliseconds) Retire(first.Prefix);
    }

    /// <summary>Records that a journal is about to lose the changes of a prefix up to a position, which has a time.</summary>
    public void Truncate(LoggedPrefix prefix, long position, long time)
    {
        if (position <= prefix.CompleteAfter) return;
        prefix.CompleteAfter = position;
        prefix.CompleteAfterTime = Math.Max(prefix.CompleteAfterTime, time);
        _unsaved.Add(prefix);
    }

    /// <summary>Truncates all prefixes at a position that no change has reached.</summary>
    public void Restart(long position, long time)
    {
        foreach (var prefix in _watched.Values.Concat(_feeds)) Truncate(prefix, position, time);
    }

    /// <summary>Returns the prefixes whose coverage must be written or, if they are retired, deleted.</summary>
    public List<(LoggedPrefix Prefix, Coverage? Coverage)> TakeUnsaved()
    {
        var unsaved = _unsaved.Select(prefix => (prefix, prefix.IsRetired ? default(Coverage?) : prefix.Coverage)).ToList();
        _unsaved.Clear();
        return unsaved;
    }

    /// <summary>Reports the outcome of writing the result of <see cref="TakeUnsaved"/>.</summary>
    public void OnSaved(List<(LoggedPrefix Prefix, Coverage? Coverage)> taken, bool isDurable)
    {
        foreach (var (prefix, coverage) in taken)
        {
            if (!isDurable) _unsaved.Add(prefix);
            else if (coverage is null && prefix.IsRetired) Remove(prefix);
        }
    }

    /// <summary>Forgets the empty journals of dropped feeds.</summary>
    public void RemoveEmptyJournals()
    {
        foreach (var journal in _journals.Values)
        {
            if (journal != Watches && journal is { LimitBytes: 0, First: null }) _journals.Remove(journal.Id);
        }
    }

    private LoggedPrefix Add(ChangeJournal journal, ReadOnlyMemory<byte> prefix, long completeAfter)
    {
        var logged = new LoggedPrefix(journal, prefix) { CompleteAfter = completeAfter };
        if (journal == Watches)
        {
            _watched.Add(new KeyFilter(prefix, IsPrefix: true), logged);
            Watches.LimitBytes = _settings.LogBytes;
        }
        else
        {
            _feeds.Add(logged);
        }

        _unsaved.Add(logged);
        return logged;
    }

    private void Retire(LoggedPrefix prefix)
    {
        if (prefix.IsRetired) return;
        if (prefix.Abandoned is { } abandoned) _abandoned.Remove(abandoned);
        (prefix.Abandoned, prefix.IsRetired) = (null, true);
        _unsaved.Add(prefix);
    }

    private void Remove(LoggedPrefix prefix)
    {
        _unsaved.Remove(prefix);
        if (prefix.Journal == Watches) _watched.Remove(new KeyFilter(prefix.Prefix, IsPrefix: true));
        else _feeds.Remove(prefix);
        if (prefix.Journal != Watches || _watched.Count == 0) prefix.Journal.LimitBytes = 0;
    }
}
