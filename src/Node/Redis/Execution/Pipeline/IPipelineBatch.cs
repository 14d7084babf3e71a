namespace AkkaKv.Node;

/// <summary>Consecutive calls of a connection that commit together, on this node or on another.</summary>
internal interface IPipelineBatch
{
    /// <summary>The number of calls that have been added.</summary>
    int Count { get; }

    /// <summary>The number of calls, from the first, that have a reply. The others have not run.</summary>
    int AnsweredCount { get; }

    /// <summary>Returns false if the calls must run in another way, for example beyond a limit. They have then changed nothing.</summary>
    ValueTask<bool> CommitAsync();

    /// <summary>Runs a call's deferred commands, and returns its reply. Call it once for each answered call, in order.</summary>
    ValueTask<RespValue> ReplyAsync(int index);
}
