using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The size of a feed's log on one node.</summary>
/// <param name="Feed">The feed's ID.</param>
/// <param name="Bytes">The size of its rows, before compression.</param>
/// <param name="OldestTime">When its oldest change was committed, in Unix milliseconds; null if it is empty.</param>
internal readonly record struct FeedSize(long Feed, long Bytes, long? OldestTime);

/// <summary>
/// The owner's side of watches: numbers the changes that this node commits to watched keys, pushes them to the nodes that serve the
/// watchers, and logs those of prefixes so that a watch can resume later. Thread-safe.
/// </summary>
/// <remarks>
/// The log holds keys, not values. Its rows are part of the batch that changes the keys, so they need no sync of their own, and a crash
/// keeps both or neither. A position begins with the number of the node's start, so none is used twice.
/// </remarks>
internal sealed class ChangeLog : IChangeSink
{
    /// <summary>The bits of a position below the number of the start.</summary>
    public const int CounterBits = 44;

    /// <summary>Subscriptions are rejected while this many wait for a stalled store.</summary>
    private const int WaitingLimit = 4_096;

    // The lock protects all fields. Responses are sent while it is held, so their callbacks must not block or call the log.
    private readonly Lock _lock = new();
    private readonly ChangeLogEnvironment _environment;
    private readonly LoggedPrefixes _logged;
    private readonly ChangeSessions _sessions;
    private readonly CommitOrder _commits;
    private readonly InheritedLogs _inherited;
    private readonly StoredCoverage _coverage;
    private readonly ChangeLogUpkeep _upkeep;
    private readonly ChangeLogReader _reader;
    private readonly List<LoggedPrefix> _matches = [];
    private Ring? _ring;
    private volatile bool _isActive;

    /// <summary>Opens the log. Reads from disk on the calling thread.</summary>
    /// <param name="environment">The node.</param>
    /// <param name="ring">The ring that the node has stored; null for none, or for a held one.</param>
    public ChangeLog(ChangeLogEnvironment environment, Ring? ring)
    {
        _environment = environment;
        _logged = new LoggedPrefixes(environment.Self, environment.Settings);
        _sessions = new ChangeSessions(environment, _logged);
        _inherited = new InheritedLogs(environment, _lock);
        _coverage = new StoredCoverage(environment, _logged, _lock);
        Load(ring);
        var lastPosition = _logged.Journals.Max(journal => journal.LastPosition);
        _commits = new CommitOrder(_sessions, Math.Max((long)environment.Start << CounterBits, lastPosition));
        _upkeep = new ChangeLogUpkeep(environment, _logged, _lock, _commits, _coverage, _inherited);
        _reader = new ChangeLogReader(environment, _logged, _lock);
        _ring = ring;
        // A member that has crashed just after it joined has logged all its changes, although it has not saved that yet.
        var hasJustJoined = ring?.StateOf(environment.Self) == RingMemberState.Joining && !_coverage.HasSavedBefore;
        lock (_lock) UseFeeds(hasJustJoined);
    }

    public static ReplicaRefusal Lost { get; } = new(RefusalReason.Changed, "the change log no longer has these changes");

    /// <inheritdoc/>
    public bool IsActive => _isActive;

    /// <summary>True while <see cref="Sweep"/> must be called.</summary>
    public bool NeedsSweep
    {
        get
        {
            if (_isActive) return true;
            lock (_lock) return _upkeep.HasRows;
        }
    }

    /// <summary>True while this member must not become an owner, because a crash would then leave a gap at the start of its log.</summary>
    public bool DelaysJoin
    {
        get
        {
            lock (_lock) return _coverage.AwaitsFirstSave && _ring?.StateOf(_environment.Self) == RingMemberState.Joining;
        }
    }

    public IReadOnlyList<FeedSize> FeedSizes
    {
        get
        {
            lock (_lock)
                return [.. _logged.Feeds.Select(feed => new FeedSize(feed.Journal.Id, feed.Journal.Bytes, feed.Journal.First?.Time))];
        }
    }

    /// <inheritdoc/>
    public bool IsWatched(ReadOnlyMemory<byte> key)
    {
        if (!_isActive) return false;
        lock (_lock) return _logged.Match(key, _matches).Count > 0 || _sessions.IsSubscribed(key);
    }

    /// <inheritdoc/>
    public bool IsInFeed(ReadOnlyMemory<byte> key)
    {
        if (!_isActive) return false;
        lock (_lock) return _logged.Match(key, _matches).Exists(prefix => prefix.Journal.Id != ChangeJournal.WatchesId);
    }

    /// <inheritdoc/>
    public void UseRing(Ring ring)
    {
        lock (_lock)
        {
            if (ring.Epoch <= _ring?.Epoch) return;
            var isNewMember = _ring?.StateOf(_environment.Self) is null;
            _ring = ring;
            UseFeeds(isNewMember);
        }
    }

    /// <inheritdoc/>
    public PendingCommit Begin(IChangedKeys changes, WriteBatch batch)
    {
        lock (_lock)
        {
            var commit = _commits.Begin();
            if (_isActive) Log(commit, changes, batch);
            return commit;
        }
    }

    /// <inheritdoc/>
    public PendingCommit? TryBeginUnlogged(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        lock (_lock) return _isActive && keys.Any(IsWatched) ? null : _commits.Begin();
    }

    /// <inheritdoc/>
    public void Publish(PendingCommit commit)
    {
        lock (_lock) _commits.End(commit);
    }

    /// <summary>Publishes the commits of an actor system that has terminated, once they have ended.</summary>
    public void PublishAll()
    {
        lock (_lock) _commits.EndAll();
    }

    /// <summary>Handles a request. The response may be sent later, from another thread.</summary>
    public void Handle(ChangeRequest request, Action<ReplicaReply> respond)
    {
        lock (_lock)
        {
            switch (request)
            {
                case ChangePoll poll:
                    _sessions.Poll(poll, respond, _commits.Published);
                    break;
                case ChangeSubscribe subscribe:
                    Subscribe(subscribe, respond);
                    break;
                case ChangeRead read:
                    _reader.Read(read, respond);
                    break;
                case ChangeExport when _coverage.AwaitsFirstSave:
                    respond(new ReplicaRefusal(RefusalReason.Overloaded, "the change log has not saved its coverage yet"));
                    break;
                case ChangeExport export:
                    _reader.Export(export, respond);
                    break;
                case ChangeImport import when _ring?.MemberOf(_environment.Self) is { TakesShare: true }:
                    _inherited.Import(import, respond);
                    break;
                default:
                    respond(Lost);
                    break;
            }
        }
    }

    /// <summary>Responds to overdue polls, drops silent sessions and old prefixes, and trims the journals. Call it once a second.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            _sessions.Sweep(_commits.Published);
            _logged.Sweep(_environment.Now);
            _upkeep.Start();
            UpdateActivity();
        }
    }

    /// <summary>
    /// Gives up the changes logged so far, and the inherited logs, so that reads report a gap instead of omitting changes. Rows of the log
    /// that were committed before this call may be dropped once it has completed.
    /// </summary>
    /// <exception cref="StorageException">The first store does not accept writes.</exception>
    public Task DiscardAsync()
    {
        lock (_lock) return _upkeep.DiscardAsync();
    }

    private void Load(Ring? ring)
    {
        var (store, self) = (_environment.Store, _environment.Self);
        try
        {
            foreach (var (origin, journal) in store.Journals())
            {
                if (origin != self) _inherited.Load(origin);
                else if (journal is not (ChangeRows.StateJournal or ChangeRows.CoverageJournal))
                    store.Load(self, _logged.JournalOf(journal));
            }

            _coverage.Load(ring);
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            // The coverage stays invalid. The other owners' logs make up for this one.
        }
    }

    private void Log(PendingCommit commit, IChangedKeys changes, WriteBatch batch)
    {
        var time = _environment.WallTime;
        foreach (var (key, hash) in changes.Changes())
        {
            var isSubscribed = _sessions.IsSubscribed(key);
            if ((_logged.Match(key, _matches).Count == 0 && !isSubscribed) || ReservedKeys.IsInternal(key.Span)) continue;
            var position = commit.Position = _commits.NextPosition();
            if (isSubscribed) commit.Changes.Add(new CommittedChange(position, key.ToArray(), hash));
            foreach (var prefix in _matches)
            {
                if (prefix.Journal.LastPosition != position) prefix.Journal.Add(batch, time, position, key.Span, hash);
            }
        }

        foreach (var journal in _logged.Journals) journal.EndRow(batch);
    }

    private void Subscribe(ChangeSubscribe request, Action<ReplicaReply> respond)
    {
        if (_commits.Count >= WaitingLimit)
        {
            respond(new ReplicaRefusal(RefusalReason.Overloaded, "a store has not completed its commit"));
            return;
        }

        // A prefix that was forgotten and returns must not accept the positions from before, so it takes a new one.
        var position = _commits.NextPosition();
        var reply = _sessions.Subscribe(request, position) ? new ChangeSubscribed(position) : (ReplicaReply)Lost;
        UpdateActivity();
        // The commits in flight have not been matched against the new filters, so reads must see them before the watch begins.
        _commits.AfterPending(() => respond(reply));
        _upkeep.StartUnlessRecent();
    }

    private void UseFeeds(bool isNewMember)
    {
        if (_ring?.MemberOf(_environment.Self) is { } member)
        {
            if (isNewMember) _logged.Declare(_ring.Document.Feeds, LoggedPrefixes.Beginning, time: 0);
            else _logged.Declare(_ring.Document.Feeds, _commits.NextPosition(), _environment.WallTime);
            // Idle sessions learn of the new position too, so that their tokens lie within the new feeds.
            _commits.PublishPosition();
            // A member that joins does not know yet which prefixes are watched, so it logs all of them for one resume window.
            if (isNewMember && member.State == RingMemberState.Joining && _sessions.IsEmpty)
            {
                _logged.Watch(default, LoggedPrefixes.Beginning);
                _logged.Abandon(default, _environment.Now);
            }
        }

        UpdateActivity();
        _upkeep.Start();
    }

    private void UpdateActivity() => _isActive = !_logged.IsEmpty || !_sessions.IsEmpty;
}
