namespace AkkaKv.Node;

/// <summary>How a command waits when its reply would be nil.</summary>
/// <param name="ParseTimeout">Returns milliseconds, 0 for no limit, or null if the command does not ask to wait.</param>
internal sealed record BlockingRule(Func<CommandArguments, long?> ParseTimeout)
{
    /// <summary>True if the command removes what it returns, so that the clients of a key can be woken one by one.</summary>
    public bool Consumes { get; init; }

    /// <summary>True if only the first key is a source.</summary>
    public bool Moves { get; init; }

    /// <summary>
    /// Returns the command's words for each of its keys alone. If set, a key that gets a value of another type is ignored while the command
    /// waits, as in Redis.
    /// </summary>
    public Func<CommandArguments, IEnumerable<ReadOnlyMemory<byte>[]>>? SplitByKey { get; init; }

    /// <summary>Runs first, and returns the arguments for all attempts.</summary>
    public MultiKeyCommand? Pin { get; init; }

    /// <summary>Null also if the arguments are invalid, which the command reports when it runs.</summary>
    public long? TimeoutOf(CommandArguments arguments)
    {
        try
        {
            return ParseTimeout(arguments);
        }
        catch (CommandException)
        {
            return null;
        }
    }
}

/// <summary>Repeats a command whenever one of its keys may have changed, until it has a reply. It runs alone on its connection.</summary>
/// <remarks>
/// <para>Each attempt is an ordinary command, so waking too many clients or too few cannot duplicate or lose an element.</para>
/// <para>An attempt that finds an element checks the client before it commits (<see cref="DataCall.NeedsClient"/>). If the client has left
/// without being served, its later commands are discarded, as in Redis.</para>
/// </remarks>
internal sealed class BlockingCall(RedisSession session, MultiKeyCommand command, CommandArguments arguments)
{
    private BlockingRule Rule => command.Blocking!;

    private RedisServices Services => session.Services;

    /// <param name="timeout">Milliseconds; 0 for no limit.</param>
    public async ValueTask<RespValue> RunAsync(long timeout)
    {
        var keys = CommandKeys.Of(session, command, arguments).Take(Rule.Moves ? 1 : Transaction.OrdinaryKeys).Select(use => use.Key);
        var waiter = new KeyWaiter([.. keys], Rule.Consumes, timeout);
        if (!await Services.CallFirstLoopAsync(() => Services.Waiters.TryAddAsync(waiter)).ConfigureAwait(false)) return KeyWaiters.Full;
        try
        {
            var reply = await RepeatAsync(waiter).ConfigureAwait(false);
            if (reply.Cause == ErrorCause.Unavailable)
                await Services.Cluster.DelayAsync(RedisFailures.WorkerDelayMilliseconds).ConfigureAwait(false);
            var isServed = !IsNil(reply) && !reply.IsError;
            if (!isServed && session.Connection.HasClientLeft) session.Connection.Close();
            return reply.IsClusterFailure ? ReportOutage(reply) : reply;
        }
        finally
        {
            await Services.CallFirstLoopAsync<bool>(() => new(Services.Waiters.Remove(waiter))).ConfigureAwait(false);
        }
    }

    /// <summary>Queue workers reconnect after <c>LOADING</c> or a broken connection. Any other error makes some of them exit.</summary>
    private RespValue ReportOutage(RespValue error)
    {
        var text = error.Bytes.Span;
        if (error.Cause == ErrorCause.Unavailable) return RespValue.Error((byte[])[.. "LOADING"u8, .. text[text.IndexOf((byte)' ')..]]);
        session.Connection.Close();
        return RespValue.Sequence();
    }

    private async ValueTask<RespValue> RepeatAsync(KeyWaiter waiter)
    {
        if (Rule.Pin is { } pin)
        {
            var pinned = await AttemptAsync(pin, arguments).ConfigureAwait(false);
            if (pinned.IsError) return pinned;
            arguments = new CommandArguments([.. pinned.Items.ToArray().Select(word => word.Bytes)]);
        }

        var reply = await AttemptAsync(command, arguments).ConfigureAwait(false);
        while (IsNil(reply))
        {
            var cause = await Services.CallFirstLoopAsync(() => Services.Waiters.WaitAsync(waiter)).ConfigureAwait(false);
            if (cause == WakeCause.Timeout || session.IsClosed || session.Connection.HasClientLeft) return RespValue.NullArray;
            if (cause == WakeCause.Tick) continue;
            reply = await AttemptAsync(command, arguments).ConfigureAwait(false);
            waiter.HasSeenOtherType = Rule.SplitByKey is not null && IsWrongType(reply);
            if (waiter.HasSeenOtherType) reply = await AttemptEachKeyAsync().ConfigureAwait(false);
        }

        return reply;
    }

    /// <summary>Returns the reply for the first key that has the right type and something to return; nil if there is none.</summary>
    private async ValueTask<RespValue> AttemptEachKeyAsync()
    {
        foreach (var words in Rule.SplitByKey!(arguments))
        {
            var reply = await AttemptAsync(command, new CommandArguments(words)).ConfigureAwait(false);
            if (!IsNil(reply) && !IsWrongType(reply)) return reply;
        }

        return RespValue.Null;
    }

    private ValueTask<RespValue> AttemptAsync(MultiKeyCommand step, CommandArguments words) =>
        session.Pipeline.RunAsync(new MultiKeyCall(session, step, words));

    private static bool IsNil(RespValue reply) => reply.Kind is RespKind.Null or RespKind.NullArray;

    private static bool IsWrongType(RespValue reply) => reply.Bytes.Equals(RedisErrors.WrongType.Bytes);
}
