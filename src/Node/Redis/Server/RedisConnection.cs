using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One client's connection: parses its commands, starts them in order, and enforces its limits. Used only on its loop.</summary>
/// <remarks>
/// <para>The connection pauses while too many commands are in flight or too much output is unread, and TCP then slows the client down. A
/// client may write a whole pipeline before it reads, so the connection pauses for output only at the limit. If the client still does not
/// read, both sides would wait forever, and the connection is closed after the client timeout.</para>
/// <para>When the client has finished sending, has sent <c>QUIT</c> or malformed input, or the node is stopping, no further command starts.
/// The commands in flight still get their replies.</para>
/// </remarks>
internal sealed class RedisConnection : IRedisConnection, IRedisSocketHandler
{
    /// <summary>The commands that a connection may start before the loop polls its sockets. A KiB of replies counts as one.</summary>
    private const int CommandsPerTurn = 256;

    /// <summary>How often a command that waits for the input budget tries again.</summary>
    private const int BlockedRetryMilliseconds = 20;

    /// <summary>While memory is scarce, a client that holds some must send this much within the short timeout.</summary>
    private const int ProgressBytes = 16 * 1024;

    /// <summary>Output below this size neither pauses a connection nor counts as a stall.</summary>
    private const int SmallOutputBytes = 64 * 1024;

    /// <summary>Replaces the client timeout while memory is scarce, and limits the wait for a client to close its side.</summary>
    private const int ShortTimeoutMilliseconds = 2_000;

    /// <summary>A large command gets the client timeout for each part of this size.</summary>
    private const int CommandPartBytes = 8 * 1024 * 1024;

    /// <summary>The client timeout also applies between the commands of a larger transaction.</summary>
    private const int IdleTransactionBytes = 16 * 1024 * 1024;

    /// <summary>How long a large request may wait for others, in client timeouts. It outlasts a request that has stalled.</summary>
    private const int LargeWaitTimeouts = 4;

    private readonly RedisServer _server;
    private readonly ConnectionGroup _group;
    private readonly RedisSocket _socket;
    private readonly InputMemory _memory;
    private readonly RespParser _parser;
    private readonly ReplyQueue _replies;

    /// <summary>A parsed command that waits for earlier ones.</summary>
    private (RedisCommand Command, ParsedCommand Parsed)? _next;
    private long _parsedCount;
    private long _receivedBytes;

    /// <summary>Negative while the next turn is scheduled.</summary>
    private int _turnLeft = CommandsPerTurn;
    private bool _isResumeScheduled;
    private bool _isEnding;

    /// <summary>True if the command that started last can wait for a key.</summary>
    private bool _mayBlock;
    private StallTimer _command, _input, _output, _login, _largeWait;

    /// <exception cref="SocketException">The connection has already been reset.</exception>
    public RedisConnection(ConnectionGroup group, Socket socket, long id)
    {
        (_server, _group) = (group.Server, group);
        var clients = _server.Services.Node.Context.Settings.Security.Clients;
        _socket = new RedisSocket(socket, group.Loop, group.Input, group.Output, _server.Certificate, clients, this);
        _memory = new InputMemory(group.Input, _server.LargeInput);
        _parser = new RespParser(_server.Settings.CommandBytes, _memory);
        _replies = new ReplyQueue(this, group, _memory);
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        var local = (IPEndPoint)socket.LocalEndPoint!;
        var monitored = _server.Services.Node.Traffic.Monitor.Clients
            .Open("redis", ClientRegistry.TextOf(remote.Address, remote.Port), () => group.Loop.Post(_ => Abort(null), this), id);
        Session = new RedisSession(_server.Services, this)
        {
            Loop = group.Loop,
            KeyLink = group.KeyLink,
            Client = new ClientInfo(group.Index, remote, local, monitored),
        };
        Gate = new CommandGate(Session, Resume);
    }

    public RedisSession Session { get; }

    public CommandGate Gate { get; }

    /// <summary>The memory of the commands that have not started.</summary>
    public int InputBytes => _parser.HeldBytes;

    /// <summary>Other loops may read this, and get a recent value.</summary>
    public long UnsentBytes => _socket.UnsentBytes + _replies.HeldBytes;

    /// <summary>The part of <see cref="UnsentBytes"/> that waits only for the client.</summary>
    public long EncodedBytes => _socket.UnsentBytes;

    public bool IsClosed => _socket.IsClosed;

    public bool HasClientLeft => _socket.HasPeerClosed();

    public bool IsIdle => _replies.IsEmpty && UnsentBytes == 0;

    /// <summary>The limit keeps blocked clients, which can wait forever, from making memory scarce for the others.</summary>
    bool IRedisSocketHandler.WantsReadAhead => _mayBlock && _replies.IsExclusive && _group.Input.Used < _group.Input.Limit / 4;

    private AccessControl Access => _server.Services.Node.Context.Access;

    private IPAddress Source => Session.Client.Remote.Address;

    private bool IsOutputScarce => _group.Output.IsScarceFor(UnsentBytes);

    private bool IsOutputFull => _replies.IsWritingLargeReply
        || (UnsentBytes >= SmallOutputBytes && (UnsentBytes >= _group.OutputBytesPerClient || IsOutputScarce || Session.NeedsLogin));

    /// <summary>True if only the client can make room. Replies that wait for an earlier command need that command to run instead.</summary>
    private bool IsClientBehind => _replies.IsWritingLargeReply || (IsOutputFull && _socket.UnsentBytes >= SmallOutputBytes);

    private bool CanTakeCommand => !_replies.IsExclusive && !_replies.IsFull && !IsOutputFull;

    public void Start() => _socket.Start();

    public RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right) => Access.CheckKey(Session.Caller, key, right, Source);

    public RequestFailure? Check(IProtocolMessage request) => Access.Check(Session.Caller, request, Source);

    public bool MayRead(ReadOnlySpan<byte> key) => Access.MayRead(Session.Caller, key);

    public IReadOnlyList<AccessGrant> DelegateRights() => Access.DelegateRights(Session.Caller, Source);

    public void AuditFlush(ReadOnlySpan<byte> prefix) => Access.Audit.DeletingPrefix(Session.Caller, Source, prefix);

    public void Push(RespValue message)
    {
        if (_isEnding) return;
        if (UnsentBytes >= _group.OutputBytesPerClient) Abort(Rejection.Output);
        else _replies.Append(message);
        _server.OutputLimiter.Enforce();
    }

    public void Close(RespValue? error = null)
    {
        if (_isEnding) return;
        StopReading();
        if (error is { } last) _replies.Append(last);
        ScheduleResume();
    }

    /// <summary>Closes the connection without sending the remaining replies.</summary>
    public void Abort(Rejection? reason)
    {
        if (_socket.IsClosed) return;
        if (reason is { } counted) _server.Reject(counted, Session.Client);
        _socket.Close();
    }

    /// <summary>Encodes a reply, and returns its size in bytes.</summary>
    public long Write(in RespValue reply)
    {
        if (reply.Limit != RedisLimit.None) _server.ReportLimit(reply);
        if (_socket.IsClosed) return 0;
        var output = _socket.BeginWrite();
        var before = output.Length;
        RespWriter.Write(output, reply, Session.Protocol);
        var written = output.Length - before;
        CountOutput(written);
        return written;
    }

    /// <summary>Encodes the next slice of a large reply.</summary>
    public void WriteSlice(SlicedReply reply)
    {
        var output = _socket.BeginWrite();
        var before = output.Length;
        reply.WriteSlice(output);
        CountOutput(output.Length - before);
    }

    /// <summary>Continues later in this iteration, if the connection has paused or is ending.</summary>
    public void ScheduleResume()
    {
        if (!_socket.HasUnread) ForgetFailureIfDrained();
        if (_isResumeScheduled || !(_isEnding || _next is not null || _socket.HasUnread || _socket.IsInputEnded)) return;
        _isResumeScheduled = true;
        _group.Loop.Post(static connection => ((RedisConnection)connection).Resume(), this);
    }

    /// <summary>Disconnects a client that has stalled, has not logged in, or has lost its login while it is subscribed.</summary>
    /// <param name="now">A value of <see cref="Environment.TickCount64"/>.</param>
    public void Sweep(long now)
    {
        LogInWithCertificate();
        // Other connections may have freed memory.
        ResumePipeline();
        _socket.ReadAhead();
        var timeout = (long)_server.Settings.ClientTimeout.TotalMilliseconds;
        var shortTimeout = Math.Min(timeout, ShortTimeoutMilliseconds);
        var isFinished = _isEnding && _replies.IsEmpty;
        var awaitsInput = !_isEnding && !_socket.HasUnread;
        var holdsInput = _next is null && InputBytes > InputMemory.SmallCommandBytes;
        var mustContinue = _parser.IsInCommand || (holdsInput && InputBytes > IdleTransactionBytes);
        var command = _command.Sample(awaitsInput && mustContinue, _parsedCount + (_receivedBytes / CommandPartBytes), now);
        var isInputScarce = holdsInput && (_group.Input.IsScarce || _memory.DelaysOthers);
        var largeWait = _largeWait.Sample(_memory.IsWaiting, _receivedBytes, now);
        var input = _input.Sample(awaitsInput && isInputScarce, _receivedBytes / ProgressBytes, now);
        var output = _output.Sample(isFinished || (IsOutputFull && _socket.UnsentBytes > 0), _socket.SentBytes, now);
        var login = _login.Sample(!_isEnding && (_socket.IsHandshaking || Session.NeedsLogin), 0, now);
        if (output >= (IsOutputScarce || UnsentBytes == 0 ? shortTimeout : timeout))
            Abort(UnsentBytes > 0 ? Rejection.Output : null);
        else if (login >= timeout && _socket.IsHandshaking)
            Abort(Rejection.Timeout);
        else if (login >= timeout || (Session is { IsSubscribed: true, NeedsLogin: true } && !_isEnding))
            Reject(Rejection.Login, LoginCommands.LoginRequired);
        else if (command >= timeout || input >= shortTimeout)
            Reject(Rejection.Timeout, RespValue.Error("ERR Timed out waiting for the rest of the command (akkakv.redis.client-timeout)."));
        else if (largeWait >= LargeWaitTimeouts * timeout)
            Reject(Rejection.Timeout, RespParser.OutOfMemory);
    }

    int IRedisSocketHandler.OnReceived(ReadOnlySpan<byte> input)
    {
        var rest = input;
        while (!_isEnding && TryStartNext(bytesBehind: rest.Length) && !rest.IsEmpty && CanTakeCommand && TakeTurn())
        {
            LogInWithCertificate();
            var result = _parser.Parse(ref rest, Session.NeedsLogin, out var parsed);
            if (result is not (ParseResult.Incomplete or ParseResult.Blocked)) Accept(result, parsed);
            else if (result == ParseResult.Blocked) EndTurn(BlockedRetryMilliseconds);
        }

        Session.Pipeline.Dispatch();
        _receivedBytes += input.Length - rest.Length;
        _group.Statistics.InputBytes += input.Length - rest.Length;
        if (rest.IsEmpty) ForgetFailureIfDrained();
        return _isEnding ? input.Length : input.Length - rest.Length;
    }

    void IRedisSocketHandler.OnProgress()
    {
        if (_turnLeft >= 0) _turnLeft = CommandsPerTurn;
        _replies.ContinueLargeReply();
        ResumePipeline();
        ScheduleResume();
    }

    void IRedisSocketHandler.OnClosed()
    {
        StopReading();
        _group.Remove(this);
        Session.Client.Connection.Dispose();
        _replies.ContinueLargeReply();
        // The waiting commands hold memory until they have run.
        ResumePipeline();
    }

    /// <summary>The commands start later in this iteration, because the socket or one of them may be on the stack.</summary>
    public void ResumePipeline()
    {
        if (Session.Pipeline.IsPaused && !IsClientBehind)
            _group.Loop.Post(static pipeline => ((CommandPipeline)pipeline).Resume(), Session.Pipeline);
    }

    private void CountOutput(long bytes)
    {
        _group.Statistics.OutputBytes += bytes;
        if (_turnLeft > 0) _turnLeft = (int)Math.Max(0, _turnLeft - (bytes / 1024));
        if (IsClientBehind) Session.Pipeline.Pause();
        _server.OutputLimiter.Enforce();
    }

    /// <summary>A certificate is the login of a client that has sent no password, also after <c>RESET</c> or a mode change.</summary>
    private void LogInWithCertificate()
    {
        if (_socket.ClientCertificate is not { } certificate || Session.Caller != Caller.Anonymous) return;
        var login = Access.LogIn(certificate, Source);
        Session.Caller = login.Failure is null ? login.Caller : Caller.Rejected;
    }

    private void Accept(ParseResult result, in ParsedCommand parsed)
    {
        _parsedCount++;
        if (result == ParseResult.Malformed)
        {
            Reject(Rejection.Protocol, parsed.Error);
            return;
        }

        var error = parsed.Error;
        var command = result == ParseResult.Skipped ? null : CommandDispatcher.Resolve(Session, parsed.Arguments, out error);
        if (result == ParseResult.Skipped)
        {
            _server.Reject(Rejection.CommandSize, Session.Client);
        }
        else if (command is not null && !error.IsError)
        {
            if (_memory.CanQueue || !IsQueued(command))
            {
                _next = (command, parsed);
                return;
            }

            _server.Reject(Rejection.CommandSize, Session.Client);
            error = RespParser.OutOfMemory;
        }

        Gate.CountRejection();
        if (command is not null) _group.Statistics[command].RejectedCalls++;
        error = TransactionCommands.Reject(Session.Transaction, command, error);
        _memory.Discard();
        _replies.Append(error);
    }

    /// <summary>Starts the waiting command, if there is one. Returns false if it must go on waiting.</summary>
    private bool TryStartNext(int bytesBehind)
    {
        if (_next is not var (command, parsed)) return true;
        var overlap = CommandExecutor.CanOverlap(Session, command, parsed.Arguments)
            ? HasShortReply(command, parsed.Arguments) ? Overlap.Write : Overlap.Read
            : command.Traits.HasFlag(CommandTraits.Pipelined) ? Overlap.Pipelined : Overlap.Never;
        if (!_replies.CanStart(overlap) || !Gate.TryStart(command, parsed.Arguments, bytesBehind, out var started)) return false;
        _next = null;
        _mayBlock = command is MultiKeyCommand { Blocking: not null };
        _group.CountCommand(Session.Client, command);

        // EXEC takes over the memory of the queued commands, and holds it until it has run.
        var staysOpen = Session.Transaction.IsOpen && command.Name != "exec";
        if (IsQueued(command)) _memory.QueueCommand();
        else if (staysOpen) _memory.DiscardCommand();
        if (bytesBehind > 0) Session.Pipeline.Gather();
        _replies.Start(command, parsed.Arguments, staysOpen ? default : _memory.Detach(), overlap, started);
        if (staysOpen && Session.Transaction.Count == 0) _memory.Discard();
        return !_isEnding;
    }

    /// <summary>True for a write that returns no stored value. Many more of those may be in flight.</summary>
    private static bool HasShortReply(RedisCommand command, CommandArguments arguments) => command switch
    {
        ScriptCommand or { Name: "getset" or "getex" or "getdel" or "hgetdel" } => false,
        MultiKeyCommand { IsAtomic: true } or { Name: "lpop" or "rpop" or "spop" or "zpopmin" or "zpopmax" or "xclaim" or "xautoclaim" } =>
            false,
        { Name: "set" } => arguments.Count == 3 || SetOptions.Parse(arguments, 3) is not { ReturnsOldValue: true },
        _ => command.Traits.HasFlag(CommandTraits.Write),
    };

    /// <summary>The input that has already arrived was sent before the client could know of the failure.</summary>
    private void ForgetFailureIfDrained()
    {
        if (Session.Pipeline.HasFailed && _replies.IsEmpty && _next is null && !_parser.IsInCommand && !_socket.HasBufferedInput)
            Session.Pipeline.HasFailed = false;
    }

    private bool IsQueued(RedisCommand command) => CommandExecutor.IsQueued(Session, command);

    /// <summary>Counts a command against this connection's turn. At the end of the turn, continues in the next iteration.</summary>
    private bool TakeTurn()
    {
        if (_turnLeft > 0)
        {
            _turnLeft--;
            return true;
        }

        if (_turnLeft == 0) EndTurn(0);
        return false;
    }

    private void EndTurn(int pauseMilliseconds)
    {
        _turnLeft = -1;
        _group.Loop.PostAfter(pauseMilliseconds, static connection => ((RedisConnection)connection).BeginTurn(), this);
    }

    private void BeginTurn()
    {
        _turnLeft = CommandsPerTurn;
        ScheduleResume();
    }

    private void Resume()
    {
        _isResumeScheduled = false;
        if (!_isEnding) _socket.Redeliver();
        if (_socket is { IsInputEnded: true, HasUnread: false } && _next is null) StopReading();
        if (_isEnding && _replies.IsEmpty) _socket.End();
    }

    private void Reject(Rejection reason, RespValue error)
    {
        _server.Reject(reason, Session.Client);
        Close(error);
    }

    private void StopReading()
    {
        if (_isEnding) return;
        _isEnding = true;
        _next = null;
        _parser.Release();
        _memory.Discard();
        // A command or a publisher may be on the stack, so its subscriptions and other state must not change under it.
        _group.Loop.Post(static session => ((RedisSession)session).Close(), Session);
    }
}
