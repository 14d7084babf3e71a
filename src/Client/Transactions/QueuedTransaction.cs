namespace AkkaKv.Protocol;

/// <summary>How a call leaves its <see cref="TransactionQueue"/>, unless it fails.</summary>
internal enum QueueOutcome
{
    /// <summary>The last run has committed, or has been validated if it wrote nothing.</summary>
    Committed,

    /// <summary>The callback outlasted its turn. That run is discarded, and the caller must continue on its own.</summary>
    TooSlow,
}

/// <summary>One call of <c>TransactAsync</c> that waits for its turn.</summary>
/// <param name="firstRun">The run before the call was queued, which predicts its keys.</param>
/// <param name="contendedKeys">The keys that determine its queue.</param>
/// <param name="startedAt">The timestamp of the call.</param>
/// <param name="run">Runs the callback.</param>
internal sealed class QueuedTransaction(
    TransactionRun firstRun, ReadOnlyMemory<byte>[] contendedKeys, long startedAt, Func<TransactionBuffer, Task> run)
{
    private readonly ExecutionContext? _callerContext = ExecutionContext.Capture();

    public ReadOnlyMemory<byte>[] ContendedKeys => contendedKeys;

    public long StartedAt => startedAt;

    /// <summary>The keys that the next run will probably read, and the counters that it will add to.</summary>
    public ReadOnlyMemory<byte>[] ExpectedKeys { get; private set; } = KeysOf(firstRun);

    public TaskCompletionSource<QueueOutcome> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsFinished => Outcome.Task.IsCompleted;

    public Task LastRun { get; private set; } = Task.CompletedTask;

    /// <summary>Runs the callback on another thread, with the caller's culture and async-local state.</summary>
    public Task RunAsync(TransactionBuffer buffer)
    {
        LastRun = Task.Run(() =>
        {
            if (_callerContext is not null) ExecutionContext.Restore(_callerContext);
            return run(buffer);
        });
        return LastRun;
    }

    public void Expect(TransactionRun latest) => ExpectedKeys = KeysOf(latest);

    private static ReadOnlyMemory<byte>[] KeysOf(TransactionRun run) =>
        [.. run.ReadKeys.Union(run.Writes.OfType<Add>().Select(add => add.Key), KeyComparer.Instance)];
}
