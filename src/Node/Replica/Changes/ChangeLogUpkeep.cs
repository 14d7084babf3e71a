namespace AkkaKv.Node;

/// <summary>Runs the disk work of a <see cref="ChangeLog"/> in the background, one job at a time. Call it under the log's lock.</summary>
internal sealed class ChangeLogUpkeep
{
    private const long PauseMilliseconds = 1_000;

    private readonly ChangeLogEnvironment _environment;
    private readonly LoggedPrefixes _logged;
    private readonly Lock _lock;
    private readonly CommitOrder _commits;
    private readonly StoredCoverage _coverage;
    private readonly InheritedLogs _inherited;
    private readonly JournalTrimmer _trimmer;

    /// <summary>A discard that has been requested, and has not begun.</summary>
    private TaskCompletionSource? _discard;
    private long? _startedAt;
    private bool _isRunning;

    public ChangeLogUpkeep(
        ChangeLogEnvironment environment, LoggedPrefixes logged, Lock logLock, CommitOrder commits, StoredCoverage coverage,
        InheritedLogs inherited)
    {
        _environment = environment;
        _logged = logged;
        _lock = logLock;
        _commits = commits;
        _coverage = coverage;
        _inherited = inherited;
        _trimmer = new JournalTrimmer(environment, logged, logLock, commits, coverage);
    }

    public bool HasRows => !_inherited.IsEmpty || _coverage.IsInvalid || _logged.Journals.Any(journal => journal.First is not null);

    /// <summary>Starts the work that is due, unless it is running.</summary>
    public void Start()
    {
        if (_isRunning || !(_discard is not null || _coverage.MustSave || _trimmer.IsDue || _inherited.HasExpired)) return;
        (_isRunning, _startedAt) = (true, _environment.Now);
        _environment.RunInBackground(RunAsync);
    }

    /// <summary>Like <see cref="Start"/>, but lets many new prefixes share one sync.</summary>
    public void StartUnlessRecent()
    {
        if (_startedAt is not { } at || _environment.Now - at >= PauseMilliseconds) Start();
    }

    /// <inheritdoc cref="ChangeLog.DiscardAsync"/>
    public Task DiscardAsync()
    {
        var discard = _discard ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Start();
        return discard.Task;
    }

    /// <summary>After a failure of the disk, the next sweep tries again.</summary>
    private async Task RunAsync()
    {
        TaskCompletionSource? discard;
        lock (_lock) (discard, _discard) = (_discard, null);
        try
        {
            if (discard is not null) await _coverage.DiscardAsync(_commits).ConfigureAwait(false);
            await _coverage.SaveAsync().ConfigureAwait(false);
            discard?.SetResult();
            await _trimmer.TrimAsync().ConfigureAwait(false);
            await _inherited.DeleteExpiredAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            // The store reports its own failures.
            discard?.TrySetException(e);
        }
        finally
        {
            lock (_lock)
            {
                _isRunning = false;
                _logged.RemoveEmptyJournals();
                if (_discard is not null) Start();
            }
        }
    }
}
