using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys as one run of a <see cref="CallBatch"/> sees them. Changes stay in the view until its creator commits them.</summary>
/// <remarks>Not thread-safe, but a script may use the view on its own thread while the batch waits for it.</remarks>
internal abstract class KeyView(KeyQueues queues)
{
    /// <summary>The work that a command is charged for each argument (<see cref="IPageSource.TryCharge"/>).</summary>
    private const int ArgumentWork = 512;

    private bool _hasKeptWrites;

    /// <summary>True if the running call has changed a key.</summary>
    private bool _isWriting;

    /// <summary>True if a call may use any keys, which then change atomically.</summary>
    public virtual bool HasAllKeys => false;

    /// <summary>True if an earlier call, or the running one, has changed a key.</summary>
    public bool HasWritten => _hasKeptWrites || _isWriting;

    /// <summary>True if the results so far hold only once the view has been committed.</summary>
    public virtual bool NeedsCommit => HasWritten;

    /// <summary>True if no further call can run.</summary>
    public virtual bool IsExhausted => false;

    /// <summary>The size of the changed values.</summary>
    public virtual long WriteBytes => 0;

    /// <summary>Why the running call cannot be committed; usually null.</summary>
    public virtual RequestFailure? Failure => null;

    /// <summary>Finds the pages of collections; null if the view has none.</summary>
    public virtual PageFinder? Pages => null;

    protected KeyQueues Queues => queues;

    /// <summary>Finds the stored form of a key. Returns false if the view is limited to other keys.</summary>
    public abstract bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key);

    /// <summary>The <see cref="KeyRead.Tag"/> of a key, which <c>WATCH</c> compares; null if the read did not reveal it.</summary>
    public virtual ulong? TagOf(ReadOnlyMemory<byte> key) => null;

    /// <inheritdoc cref="CleanupRevisions.MayFollow"/>
    public virtual bool ExpectsCleanup(ReadOnlyMemory<byte> key) => false;

    /// <inheritdoc cref="CleanupRevisions.AreOnlyChangesSince"/>
    public virtual bool WasOnlyCleanedSince(ReadOnlyMemory<byte> key, ulong tag) => false;

    /// <summary>Runs a call, and never throws. <see cref="EndCall"/> must follow.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<CallResult> RunAsync(ICall call)
    {
        CallResult result;
        try
        {
            result = await StartAsync(call).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // A bug in one command must not affect the other clients of its keys.
            result = CallResult.Faulted(e);
        }

        if (LacksPages(result)) return CallResult.NeedsPages;
        return result.IsDone && Failure is { } failure ? CallResult.Aborted(RedisFailures.ToError(failure, isWrite: false)) : result;
    }

    /// <summary>Applies a command to one of the view's keys.</summary>
    public RespValue Apply(
        ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments)
    {
        if (Pages?.TryCharge((1L + arguments.Count) * ArgumentWork) == false) return CollectionCommand.MissingPage;
        var state = Open(key, access);
        queues.Lookups.Record(access, state);
        var reply = apply(state, arguments);
        _isWriting |= state.IsChanged;
        Store(state);
        return reply;
    }

    /// <summary>Keeps or undoes the changes of the call that has just run.</summary>
    public void EndCall(bool isKept)
    {
        _hasKeptWrites |= isKept && _isWriting;
        _isWriting = false;
        Pages?.ResetWork();
        if (isKept) KeepCall();
        else UndoCall();
    }

    /// <summary>Completes the changes after the last call.</summary>
    public virtual ValueTask FinishAsync() => default;

    protected static bool IsNamed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name) =>
        key.Length == prefix.Length + name.Length && key.EndsWith(name) && key.StartsWith(prefix);

    protected virtual ValueTask<CallResult> StartAsync(ICall call) => call.ApplyAsync(this);

    /// <summary>Called once after each call. True if its result is invalid, because it must run again with further pages.</summary>
    protected virtual bool LacksPages(CallResult result) => false;

    /// <summary>Returns a copy of a key for a command to change.</summary>
    protected abstract KeyState Open(ReadOnlyMemory<byte> key, KeyAccess access);

    /// <summary>Receives that copy after the command.</summary>
    protected abstract void Store(KeyState state);

    protected virtual void KeepCall()
    {
    }

    protected virtual void UndoCall()
    {
    }
}
