using System.Threading.Tasks.Sources;

namespace AkkaKv.Node;

/// <summary>What an operation must know about its key. Each level includes the lower ones.</summary>
internal enum ReadLevel
{
    Value,
    ETag,
}

/// <summary>A call in a <see cref="KeyQueue"/>. It may be applied several times, but completes once.</summary>
/// <param name="key">The stored key.</param>
/// <param name="access">How the call uses the key.</param>
internal abstract class KeyOperation(byte[] key, KeyAccess access) : ICall, IValueTaskSource<RespValue>
{
    private ManualResetValueTaskSourceCore<bool> _source;

    public byte[] Key => key;

    public KeyAccess Access => access;

    public virtual ReadLevel ReadLevel => access == KeyAccess.Read ? ReadLevel.Value : ReadLevel.ETag;

    /// <summary>True if the operation looks at the key's tag, and so cannot follow an uncommitted change.</summary>
    public virtual bool UsesTag => false;

    /// <summary>True if the key's value stays in memory while the operation waits for its commit or for a script.</summary>
    public virtual bool HoldsValue => access != KeyAccess.Read;

    public virtual bool IsCoveredByValue => false;

    public bool NeedsStrongKey => access == KeyAccess.Update || UsesTag;

    /// <summary>The result of the last run. It is final once the operation has completed.</summary>
    public CallResult Result { get; set; }

    /// <summary>The next operation in the queue.</summary>
    public KeyOperation? Next { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Returns the completed operation to its caller's loop; null if the caller is on the queue's loop.</summary>
    public LoopChannel<KeyOperation>? ReplyTo { get; set; }

    /// <summary>The reply of <see cref="Result"/>. Await it once.</summary>
    public ValueTask<RespValue> Completion => new(this, _source.Version);

    public abstract ValueTask<CallResult> ApplyAsync(KeyView view);

    /// <summary>Sends <see cref="Result"/> to the caller. The queue must not use the operation afterward.</summary>
    public void Complete()
    {
        if (ReplyTo is null) ResumeCaller();
        else ReplyTo.Send(this);
    }

    /// <summary>Sends another result instead of that of the last run.</summary>
    public void Complete(CallResult result)
    {
        Result = result;
        Complete();
    }

    /// <summary>Continues the caller inline. Must be called on its loop.</summary>
    public void ResumeCaller()
    {
        if (Result.Fault is { } fault) _source.SetException(fault);
        else _source.SetResult(true);
    }

    RespValue IValueTaskSource<RespValue>.GetResult(short token)
    {
        _source.GetResult(token);
        return Result.Reply;
    }

    ValueTaskSourceStatus IValueTaskSource<RespValue>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<RespValue>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);
}

/// <summary>A function of one key, whose caller has checked the right to it.</summary>
internal sealed class CommandOperation(
    byte[] key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments) : KeyOperation(key, access)
{
    public override bool IsCoveredByValue => true;

    public override ValueTask<CallResult> ApplyAsync(KeyView view) => new(CallResult.Done(view.Apply(Key, Access, apply, arguments)));
}

/// <summary>The read of a key's tag for <c>WATCH</c>.</summary>
internal sealed class TagOperation(byte[] key, ReadLevel level) : KeyOperation(key, KeyAccess.Read)
{
    public override ReadLevel ReadLevel => level;

    public override bool UsesTag => true;

    /// <inheritdoc cref="KeyView.TagOf"/>
    public ulong? Tag { get; private set; }

    /// <inheritdoc cref="KeyView.ExpectsCleanup"/>
    public bool ExpectsCleanup { get; private set; }

    public override ValueTask<CallResult> ApplyAsync(KeyView view)
    {
        Tag = view.TagOf(Key);
        ExpectsCleanup = view.ExpectsCleanup(Key);
        return new(CallResult.Done(RespValue.Ok));
    }
}
