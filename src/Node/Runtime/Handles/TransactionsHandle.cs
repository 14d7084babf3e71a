using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Gives other threads access to the node's transactions, which outlive actor system restarts.</summary>
internal sealed class TransactionsHandle : IRestoreTransactions
{
    private const int SweepMilliseconds = 1_000;

    private readonly NodeParts _node;
    private readonly TransactHandler _handler;
    private bool _isSweeping;

    public TransactionsHandle(NodeParts node)
    {
        _node = node;
        var cluster = node.Gateway.ClientFor(RequestWindow.Steps);
        var waiting = node.Gateway.ClientFor(RequestWindow.WaitingSteps);
        Engine = new TransactionEngine(new(cluster, waiting, EnableAsync)
        {
            Meters = node.Context.Meters,
            Memory = node.Memory,
            Scheduler = new KeyScheduler(node.Traffic),
            Collections = new(node.Context.Settings.CollectionPageBytes, node.Disk.Memory.PageCacheBytes),
            JoinThreadAsync = JoinThreadAsync,
            CallingLoopStopped = () => LoopAwaiters.CallingLoop.Stopped,
            SpillDirectory = node.Context.Settings.DataDirectory,
            Report = e => Report(e),
            OnLimitExceeded = node.Context.Limits.Report,
            MayRestoreHaveUndoneAsync = MayRestoreHaveUndoneAsync,
        });
        _handler = new TransactHandler(Engine);
    }

    /// <summary>Must be used on an event loop.</summary>
    public TransactionEngine Engine { get; }

    /// <summary>The first event loop, which runs recoveries, sweeps and the work of administrative requests.</summary>
    public EventLoop Loop => Engine.Environment.Cluster.Loop;

    /// <summary>Logs an unexpected exception. Set by each actor system.</summary>
    public Action<Exception> Report { get; set; } = _ => { };

    /// <summary>Runs a request from any thread, and responds on an event loop. The caller checks access rights.</summary>
    public void Run(Transact request, TimeSpan? remaining, Action<ClientReply> respond) =>
        Start(_node.Traffic.Loops[_handler.LoopOf(request)], async () =>
        {
            var reply = request.Trace is { } parent
                ? await RunTracedAsync(request, remaining, parent).ConfigureAwait(false)
                : await _handler.RunAsync(request, remaining).ConfigureAwait(false);
            _node.Context.Limits.ReportIfValueTooLarge(reply as RequestFailure);
            respond(reply);
        });

    /// <summary>Starts to resolve an intent that blocks a request. Any thread may call it.</summary>
    public void Recover(ReadOnlyMemory<byte> key, AttemptId attempt) => Loop.Post(_ => Engine.Recovery.Begin(key, attempt), this);

    /// <summary>Reads a key that may have an intent. Any thread may call it, and the response arrives on <see cref="Loop"/>.</summary>
    public void Read(Get read, Action<ClientReply> respond) =>
        Start(async () => respond(await Engine.Environment.WaitingCluster.SendAsync(read).ConfigureAwait(false)));

    /// <summary>Converts a collection to JSON. Any thread may call it, and the response arrives on <see cref="Loop"/>.</summary>
    public void Present(ScanRow head, TimeSpan timeout, Action<ClientReply> respond) =>
        Start(async () => respond(await new CollectionAccess(Engine).PresentAsync(head.Key, head.Row, timeout).ConfigureAwait(false)));

    /// <summary>Starts to remove what failed transactions have left behind, until the loop stops. Only the first call counts.</summary>
    public void StartSweeping()
    {
        if (Interlocked.Exchange(ref _isSweeping, true)) return;
        var rows = new RowSweeper(Engine.Environment, Engine.Steps, Engine.Recovery, Engine.LargeActivity, _node.Disk.TransactionRows);
        var decisions = new DecisionSweeper(Engine, ProposeAsync);
        var pages = new PageSweeper(Engine, _node.Backups.LastRestore.HasEnded) { Scheduler = _node.Background };
        Repeat(rows.RunAsync);
        Repeat(() => IsFirstReachableMember() ? pages.RunAsync() : Task.CompletedTask);
        Repeat(() => decisions.RunAsync(IsFirstReachableMember()));
    }

    /// <summary>Runs a step of a backup's snapshot on <see cref="Loop"/>, and completes on the thread pool.</summary>
    public Task<T> SnapshotAsync<T>(Func<BackupSnapshots, Task<T>> step, CancellationToken cancellation) =>
        CallAsync(engine => step(new(engine.Environment, engine.Steps)), cancellation);

    /// <inheritdoc/>
    public Task<RequestFailure?> StorePagesAsync(IReadOnlyList<Put> pages, CancellationToken cancellation) =>
        CallAsync(engine => new CollectionRestore(engine).StorePagesAsync(pages), cancellation);

    /// <inheritdoc/>
    public Task<RequestFailure?> InstallHeadAsync(Put head, bool overwrite, CancellationToken cancellation) =>
        CallAsync(engine => new CollectionRestore(engine).InstallHeadAsync(head, overwrite), cancellation);

    /// <summary>Runs a function on <see cref="Loop"/>, and completes on the thread pool.</summary>
    public Task<T> CallAsync<T>(Func<TransactionEngine, Task<T>> function, CancellationToken cancellation)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Start(async () => result.SetFromTask(await Task.WhenAny([function(Engine)]).ConfigureAwait(false)));
        return result.Task.WaitAsync(cancellation);
    }

    /// <summary>Starts background work on <see cref="Loop"/>, outside the caller's actor.</summary>
    public void Start(Func<Task> work) => Start(Loop, work);

    /// <summary>Makes the ring require the feature. Completes on the calling loop.</summary>
    public Task<RequestFailure?> EnableAsync() => ProposeAsync(RuleChange.RequireTransactions);

    private static async ValueTask JoinThreadAsync(Task task)
    {
        var caller = LoopAwaiters.CallingLoop;
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await caller.Resume();
    }

    private async Task<ClientReply> RunTracedAsync(Transact request, TimeSpan? remaining, TraceParent parent)
    {
        _node.Gateway.TracedKeys.Add(request, parent);
        try
        {
            return await _handler.RunAsync(request, remaining).ConfigureAwait(false);
        }
        finally
        {
            _node.Gateway.TracedKeys.Remove(request, parent);
        }
    }

    private void Start(EventLoop loop, Func<Task> work) => loop.Post(_ => Engine.Environment.Detach(work()), this);

    private async Task<RequestFailure?> ProposeAsync(RingUpdate change)
    {
        var caller = LoopAwaiters.CallingLoop;
        try
        {
            await _node.RingChanges.ProposeAsync(change).WaitAsync(_node.Context.Settings.RequestTimeout).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is RingChangeException or TimeoutException)
        {
            return new NotReady($"it could not prepare the ring for transactions ({e.Message.TrimEnd('.')})");
        }
        finally
        {
            await caller.Resume();
        }
    }

    private async Task<bool> MayRestoreHaveUndoneAsync(ReplacedWrites writes)
    {
        if (_node.Backups.Restores is not { } restores) return true;
        var caller = LoopAwaiters.CallingLoop;
        var mayHaveUndone = await restores.MayHaveUndoneAsync(writes).ConfigureAwait(false);
        await caller.Resume();
        return mayHaveUndone;
    }

    private bool IsFirstReachableMember() => _node.Context.Ring is { } ring && !ring.Members.Select(member => member.ReplicaId)
        .TakeWhile(member => member != _node.Context.Self).Any(_node.Peers.IsReachable);

    private void Repeat(Func<Task> sweep) => Start(async () =>
    {
        await Loop.DelayAsync(SweepMilliseconds);
        try
        {
            await sweep().ConfigureAwait(false);
        }
        finally
        {
            Repeat(sweep);
        }
    });
}
