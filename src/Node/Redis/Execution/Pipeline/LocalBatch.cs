namespace AkkaKv.Node;

/// <summary>Consecutive calls of a connection that run on this node. No other call of the connection may be running.</summary>
/// <param name="session">The connection.</param>
/// <param name="expectedCalls">The probable number of calls.</param>
internal abstract class LocalBatch(RedisSession session, int expectedCalls) : CallBatch(session.Services.Keys), IPipelineBatch
{
    private readonly List<CallResult> _results = new(expectedCalls);

    public int Count => Calls.Count;

    public int AnsweredCount => _results.Count;

    protected List<DataCall> Calls { get; } = new(expectedCalls);

    protected RedisSession Session => session;

    protected RedisServices Services => session.Services;

    public abstract ValueTask<bool> CommitAsync();

    public ValueTask<RespValue> ReplyAsync(int index) => _results[index].ReplyAsync(session);

    protected override void Restart() => _results.Clear();

    protected override ICall? Peek(KeyView view) => AnsweredCount < Count ? Calls[AnsweredCount] : null;

    protected override bool Record(CallResult result, KeyView view)
    {
        _results.Add(result);
        return !result.EndsPipeline;
    }

    /// <summary>Gives the first call an error as its result. The others have not run.</summary>
    protected void FailFirst(RespValue error)
    {
        _results.Clear();
        _results.Add(CallResult.Aborted(error));
    }

    /// <summary>Gives every call an error as its result.</summary>
    protected void FailAll(Func<DataCall, RespValue> errorOf)
    {
        _results.Clear();
        foreach (var call in Calls) _results.Add(CallResult.Aborted(errorOf(call)));
    }
}
