using System.Threading.Tasks.Sources;

namespace AkkaKv.Node;

/// <summary>What an operation must know about its key. Each level includes the lower ones.</summary>
internal enum ReadLevel
{
    Value,
    ETag,

    /// <summary>Also the <see cref="KeyVersion.Tag"/> of a key without a value, which takes a consensus round on this node.</summary>
    Tag,
}

/// <summary>A command or transaction in a <see cref="KeyQueue"/>. It may be applied several times, but completes once.</summary>
internal abstract class KeyOperation(KeyAccess access) : IValueTaskSource<RespValue>
{
    private ManualResetValueTaskSourceCore<RespValue> _source;
    private RespValue _reply;
    private Exception? _fault;

    public KeyAccess Access => access;

    public virtual ReadLevel ReadLevel => access == KeyAccess.Read ? ReadLevel.Value : ReadLevel.ETag;

    /// <summary>True if the operation looks at the key's version, and so cannot follow an uncommitted change.</summary>
    public virtual bool UsesVersion => false;

    /// <summary>True if the key's value stays in memory while the operation waits for its commit or for a script.</summary>
    public virtual bool HoldsValue => access != KeyAccess.Read;

    /// <summary>The reply of the last <see cref="ApplyAsync"/>.</summary>
    public RespValue Reply => _reply;

    /// <summary>The next operation in the queue.</summary>
    public KeyOperation? Next { get; set; }

    /// <summary>Returns the completed operation to its caller's loop; null if the caller is on the queue's loop.</summary>
    public LoopChannel<KeyOperation>? ReplyTo { get; set; }

    /// <summary>The reply. Await it once.</summary>
    public ValueTask<RespValue> Completion => new(this, _source.Version);

    /// <summary>Runs the operation on a copy of the key, and keeps the reply. Returns true if the copy has a change to commit.</summary>
    public async ValueTask<bool> ApplyAsync(KeyState state, KeyVersion version)
    {
        try
        {
            _fault = null;
            (_reply, var isKept) = await EvaluateAsync(state, version).ConfigureAwait(false);
            return isKept && state.IsChanged;
        }
        catch (Exception e)
        {
            // A bug in one command must not affect the other clients of its key.
            _fault = e;
            return false;
        }
    }

    /// <summary>Sends the reply of the last <see cref="ApplyAsync"/>. The queue must not use the operation afterward.</summary>
    public virtual void Complete()
    {
        if (ReplyTo is null) ResumeCaller();
        else ReplyTo.Send(this);
    }

    /// <summary>Continues the caller inline. Must be called on its loop.</summary>
    public void ResumeCaller()
    {
        if (_fault is null) _source.SetResult(_reply);
        else _source.SetException(_fault);
    }

    /// <summary>Frees the result of the last <see cref="ApplyAsync"/>, which will not be committed.</summary>
    public virtual void DiscardResult() => _reply = default;

    public void Throw(Exception fault)
    {
        _fault = fault;
        Complete();
    }

    /// <summary>Sends an error instead of the reply.</summary>
    public void Fail(RespValue error)
    {
        Reject(error);
        Complete();
    }

    /// <summary>Replaces the result of the last <see cref="ApplyAsync"/> with an error.</summary>
    public void Reject(RespValue error)
    {
        DiscardResult();
        (_reply, _fault) = (error, null);
    }

    RespValue IValueTaskSource<RespValue>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<RespValue>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<RespValue>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    /// <summary>Returns the reply, and whether to keep the changes to the state. It must complete on the queue's loop.</summary>
    protected abstract ValueTask<(RespValue Reply, bool IsKept)> EvaluateAsync(KeyState state, KeyVersion version);
}

/// <summary>A single command.</summary>
internal sealed class CommandOperation(KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments)
    : KeyOperation(access)
{
    protected override ValueTask<(RespValue Reply, bool IsKept)> EvaluateAsync(KeyState state, KeyVersion version) =>
        new((apply(state, arguments), true));
}

/// <summary>The read of a key's version for <c>WATCH</c>.</summary>
internal sealed class VersionOperation(ReadLevel level) : KeyOperation(KeyAccess.Read)
{
    public override ReadLevel ReadLevel => level;

    public override bool UsesVersion => true;

    public KeyVersion Version { get; private set; }

    protected override ValueTask<(RespValue Reply, bool IsKept)> EvaluateAsync(KeyState state, KeyVersion version)
    {
        Version = version;
        return new((RespValue.Ok, false));
    }
}
