using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A command that has passed its <see cref="CommandGate"/>.</summary>
/// <param name="Ticket">Its measurements.</param>
/// <param name="Name">Its name.</param>
/// <param name="Keyed">The command that names its keys. For <c>EXEC</c>, that is the first queued one with a key.</param>
/// <param name="Arguments">The arguments of that command.</param>
internal readonly record struct StartedCommand(RequestTicket Ticket, string Name, RedisCommand Keyed, CommandArguments Arguments);

/// <summary>Passes one connection's commands through the <see cref="RequestMonitor"/>. Used only on the connection's loop.</summary>
/// <remarks>Redis clients do not retry, so a command is never rejected. The connection pauses, and TCP slows the client down.</remarks>
/// <param name="session">The connection's session.</param>
/// <param name="resume">Makes the connection call <see cref="TryStart"/> again before it returns.</param>
internal sealed class CommandGate(RedisSession session, Action resume)
{
    /// <summary>How soon a paused connection notices that its rate limit has changed.</summary>
    private const int RecheckMilliseconds = 250;
    private const int SampledKeys = 32;

    private readonly RequestMonitor _monitor = session.Services.Node.Traffic.Monitor;

    /// <summary>The ticket of the command that is waiting.</summary>
    private RequestTicket? _held;
    private (RateLimiter? Limiter, long Until) _reserved;
    private (RedisCommand Command, CommandArguments Arguments)? _firstQueued;
    private bool _isPaused;
    private int _queuedCost;

    /// <summary>The user's limit; 0 for none.</summary>
    public long BytesPerSecond => _monitor.LimiterOf(Source)?.Limit.BytesPerSecond ?? 0;

    /// <summary>It holds at most one command. The others wait in the connection's input.</summary>
    private RequestBacklog Backlog => field ??= new(_monitor, Post, TakeTurn);

    private RequestSource Source => session.Client.Connection.SourceOf(session.Caller, session.Client.Remote.Address);

    /// <summary>Returns false if the command must wait. The next call must then be for the same command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="arguments">Its arguments.</param>
    /// <param name="bytesBehind">The received input that follows it.</param>
    /// <param name="started">To be passed to <see cref="Finish"/>.</param>
    public bool TryStart(RedisCommand command, CommandArguments arguments, int bytesBehind, out StartedCommand started)
    {
        started = default;
        if (_isPaused) return false;
        var ticket = _held ?? Arrive(command, arguments);
        if (!TryAdmit(ref ticket, command, arguments, bytesBehind))
        {
            _held = ticket;
            _isPaused = true;
            return false;
        }

        _held = null;
        if (session.Client.Connection.SamplesNext()) SampleKeys(command, arguments);
        var (keyed, keyedArguments) = KeyedCommandOf(command, arguments);
        started = new StartedCommand(ticket, command.Name, keyed, keyedArguments);
        return true;
    }

    public void Finish(in StartedCommand started, in RespValue reply, long now)
    {
        var (ticket, name, keyed, arguments) = started;
        var size = new ResponseSize(ReplyBudget.Of(reply).PayloadBytes, reply.Items.Length);
        _monitor.Finish(ticket, size, reply.IsError, now);
        if (!_monitor.NeedsLogging(ticket, now)) return;
        // The text of an error can contain values.
        var error = reply.IsClusterFailure ? reply.Cause.ToString() : "Error";
        _monitor.SlowLog.Add(ticket, now, new SlowOperation(name, KeysOf(keyed, arguments), reply.IsError ? error : null));
    }

    /// <summary>Counts a command that is unknown, malformed or not allowed in the connection's state.</summary>
    public void CountRejection() => Source.Count(new Usage(1, 0, Errors: 1, 0));

    /// <summary>Logins, health checks and diagnostics are counted, but never delayed.</summary>
    private static bool IsAboutConnection(RedisCommand command) =>
        (command.Traits & (CommandTraits.BeforeLogin | CommandTraits.WhileLoading | CommandTraits.WhileSubscribed)) != 0
        && command.Name is not ("exec" or "watch");

    private static bool IsBlocking(RedisCommand command, CommandArguments arguments) =>
        command is MultiKeyCommand { Blocking: { } rule } && rule.TimeoutOf(arguments) is not null;

    private static RequestSize SizeOf(RedisCommand command, CommandArguments arguments)
    {
        var bytes = 0;
        for (var index = 1; index < arguments.Count; index++) bytes += arguments[index].Length;
        // The length of a password is a secret too.
        if (command.Traits.HasFlag(CommandTraits.BeforeLogin)) bytes = 0;
        var keys = command is MultiKeyCommand or ScriptCommand ? command.Keys.IndexesIn(arguments).Count() : 1;
        return new RequestSize(Math.Max(1, keys), bytes);
    }

    private RequestTicket Arrive(RedisCommand command, CommandArguments arguments)
    {
        var ticket = new RequestTicket(Source, SizeOf(command, arguments), _monitor.Time.GetTimestamp());
        if (!session.Transaction.IsOpen) _queuedCost = 0;
        else if (command.Name == "exec") return ticket with { DeferredCost = FairAdmission.CostOf(_queuedCost, bytes: 0) };
        return ticket;
    }

    private bool TryAdmit(ref RequestTicket ticket, RedisCommand command, CommandArguments arguments, int bytesBehind)
    {
        if (ticket.Verdict == Verdict.Start || IsAboutConnection(command)) return true;
        if (MustWaitForRate(ticket)) return false;
        if (_held is not null) ticket.StartedAt = _monitor.Time.GetTimestamp();

        // The work of a queued command is done by EXEC, which takes the turn for it.
        if (CommandExecutor.IsQueued(session, command))
        {
            _queuedCost += ticket.Size.Cost;
            return true;
        }

        // A command that waits for a key puts no load on the node.
        ticket.IsTimed = !IsBlocking(command, arguments);
        if (Backlog.Admit(ref ticket) == Verdict.Start) return true;

        // Assume that the commands behind this one have the same size. The name and the framing take about 20 bytes.
        Backlog.Hold(ticket, unreadRequests: bytesBehind / (ticket.Size.Bytes + 20));
        return false;
    }

    private bool MustWaitForRate(in RequestTicket ticket)
    {
        if (_monitor.LimiterOf(ticket.Source) is not { } limiter) return false;
        var now = Monotonic.Milliseconds(_monitor.Time);
        if (_held is null || _reserved.Limiter != limiter) _reserved = (limiter, limiter.Reserve(ticket.Size.Keys, ticket.Size.Bytes, now));
        if (_reserved.Until <= now) return false;
        var pause = (int)Math.Min(_reserved.Until - now, RecheckMilliseconds);
        session.Loop.PostAfter(pause, static gate => ((CommandGate)gate).Resume(), this);
        return true;
    }

    private void Post(Action turn) => session.Loop.Post(static work => ((Action)work)(), turn);

    private void TakeTurn(RequestTicket ticket)
    {
        Invariant.Assert(ticket.Verdict == Verdict.Start);
        _held = ticket;
        Resume();
    }

    private void Resume()
    {
        _isPaused = false;
        resume();
    }

    private (RedisCommand Command, CommandArguments Arguments) KeyedCommandOf(RedisCommand command, CommandArguments arguments)
    {
        if (!session.Transaction.IsOpen) _firstQueued = null;
        else if (command is not SessionCommand) _firstQueued ??= (command, arguments);
        if (_firstQueued is not { } first || command.Name != "exec") return (command, arguments);
        _firstQueued = null;
        return first;
    }

    private void SampleKeys(RedisCommand command, CommandArguments arguments)
    {
        foreach (var key in KeysOf(command, arguments).Take(SampledKeys)) _monitor.HotKeys.Note(key);
    }

    private IEnumerable<ReadOnlyMemory<byte>> KeysOf(RedisCommand command, CommandArguments arguments)
    {
        foreach (var index in command.Keys.IndexesIn(arguments))
        {
            if (arguments[index].Length <= KeyLimits.MaximumBytes) yield return session.StoredKey(arguments[index].Span);
        }
    }
}
