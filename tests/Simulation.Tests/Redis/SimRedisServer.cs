using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The real command execution of one simulated process, on top of its router.</summary>
internal sealed class SimRedisServer : IClusterClient
{
    private readonly SimNode _node;
    private readonly int _incarnation;

    public SimRedisServer(SimNode node, bool ordersPipelines = true, bool hasPrefixes = true)
    {
        (_node, _incarnation) = (node, node.Incarnation);
        var prefixes = Enumerable.Range(0, 16).Select(number => UnicodeText.ToUtf8(hasPrefixes ? $"redis/{number}/" : ""));
        Services = new RedisServices(this, [.. prefixes], node.Transactions.Engine.Scheduler)
        {
            Transactions = node.Transactions.Engine,
            OrdersPipelines = ordersPipelines,
            // No watch ever reports a change, so blocked commands depend on their polling.
            Waiters = new KeyWaiters(node.Transactions.Engine.Environment, (_, _) => Stream.Null),
        };
    }

    public RedisServices Services { get; }

    public SimNode Node => _node;

    public bool IsAlive => _node.IsUp && _node.Incarnation == _incarnation;

    /// <summary>The requests that commands have sent.</summary>
    public List<ClientRequest> Requests { get; } = [];

    /// <summary>Changes a request before it is sent.</summary>
    public Func<ClientRequest, ClientRequest> ChangeRequest { get; set; } = request => request;

    /// <summary>Returns a response instead of sending the request; null to send it.</summary>
    public Func<ClientRequest, ClientReply?> Refuse { get; set; } = _ => null;

    /// <summary>How long a request takes to reach the router, or to be refused.</summary>
    public Func<ClientRequest, TimeSpan> Latency { get; set; } = _ => TimeSpan.FromMicroseconds(10);

    /// <summary>Changes the response to a request that has been executed.</summary>
    public Func<ClientRequest, ClientReply, ClientReply> ChangeResponse { get; set; } = (_, response) => response;

    /// <summary>The types of the requests that commands have sent.</summary>
    public string Sent => string.Join(' ', Requests.Select(request => request.GetType().Name));

    public Ring? Ring => _node.Ring;

    public DownMembers Down => _node.Down;

    public int ValueBytesLimit { get; set; } = 1 << 20;

    /// <summary>Longer than the timeout of one request in the simulation, which leaves time for retries.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromMilliseconds(600);

    public TimeProvider Time => _node.Time;

    public EventLoop Loop => throw new NotSupportedException();

    public ClockOff? ClockFault { get; set; }

    public ValueTask DelayAsync(int milliseconds)
    {
        var delay = new TaskCompletionSource();
        _node.Later(milliseconds * 1_000L, delay.SetResult);
        return new(delay.Task);
    }

    public ValueTask<ClientReply> SendAsync(IProtocolMessage message)
    {
        if (message is ReadKeys) return _node.Transactions.SendAsync(message);
        var (request, response) = (ChangeRequest((ClientRequest)message), new TaskCompletionSource<ClientReply>());
        Requests.Add(request);
        _node.Later((long)Latency(request).TotalMicroseconds, () =>
        {
            if (Refuse(request) is { } refusal) Respond(refusal);
            else _node.Router.Accept(request, new SimCaller(new Call { Request = request }, Respond), request.Timeout);
            _node.Sweep();
        });
        return new(response.Task);

        void Respond(ClientReply reply)
        {
            if (_node.Simulation.Trace.IsOn) _node.Simulation.Trace.Add($"{_node} redis {Trace.Short(request)}: {Trace.Short(reply)}");
            _node.Later(10, () => response.SetResult(ChangeResponse(request, DeferredReply.Expand(reply))));
        }
    }

    public SimRedisClient Connect() => new(this, _node.Simulation);
}

/// <summary>A connection that starts its commands by the same rules as the listener.</summary>
internal sealed class SimRedisClient : IRedisConnection
{
    /// <summary>Stands for the reply to a command whose connection was closed instead.</summary>
    public const string Disconnected = "Error UNCERTAIN The connection was closed.";

    private readonly Simulation _simulation;
    private readonly RedisSession _session;
    private readonly Queue<(RedisCommand? Command, CommandArguments Arguments, TaskCompletionSource<string> Reply)> _waiting = new();
    private int _running;
    private bool _isExclusive;

    public SimRedisClient(SimRedisServer server, Simulation simulation) =>
        (_simulation, _session) = (simulation, new RedisSession(server.Services, this));

    /// <summary>The user's right to each stored key.</summary>
    public Func<string, AccessRight> Rights { get; set; } = _ => AccessRight.Write;

    public bool HasClientLeft { get; set; }

    public RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right) =>
        Rights(Encoding.UTF8.GetString(key)) >= right ? null : new Forbidden("denied");

    /// <summary>The rights of forwarded commands.</summary>
    public AccessGrant Delegated { get; set; } = new([], AccessRight.Write);

    public IReadOnlyList<AccessGrant> DelegateRights() => [Delegated];

    public RequestFailure? Check(IProtocolMessage request) => throw new NotSupportedException();

    public bool MayRead(ReadOnlySpan<byte> key) => throw new NotSupportedException();

    public void Close(RespValue? error = null) => HasClientLeft = true;

    public void Push(RespValue message) => throw new NotSupportedException();

    /// <summary>Pipelines a command, whose words are separated by spaces.</summary>
    public Task<string> SendAsync(string line) => SendAsync(line.Split(' '));

    public Task<string> SendAsync(string[] words) => SendAsync(CommandTable.Find(Encoding.UTF8.GetBytes(words[0])), words);

    /// <summary>Pipelines a command that need not be in the command table.</summary>
    public Task<string> SendAsync(RedisCommand? command, params string[] words)
    {
        // Under xUnit's context, continuations would leave the simulation's thread.
        SynchronizationContext.SetSynchronizationContext(null);
        var reply = new TaskCompletionSource<string>();
        _waiting.Enqueue((command, CommandArguments.Of(words), reply));
        StartCommands();
        return reply.Task;
    }

    /// <summary>Pipelines commands that are separated by semicolons, and runs the simulation until they have been answered.</summary>
    public string Run(string lines) => string.Join("; ", Wait(Task.WhenAll([.. lines.Split("; ").Select(SendAsync)])));

    /// <summary>Sends commands as if they had arrived in one packet.</summary>
    public T Together<T>(Func<T> send)
    {
        _session.Pipeline.Gather();
        var sent = send();
        _session.Pipeline.Dispatch();
        return sent;
    }

    /// <summary>Like <see cref="Run"/>, for commands that arrive in one packet.</summary>
    public string RunTogether(string lines) => string.Join("; ", Wait(Together(() => Task.WhenAll([.. lines.Split("; ").Select(SendAsync)]))));

    public T Wait<T>(Task<T> task)
    {
        _simulation.RunUntil(() => task.IsCompleted, "the commands were answered");
        return task.GetAwaiter().GetResult();
    }

    private void StartCommands()
    {
        while (_waiting.TryPeek(out var next))
        {
            var isValid = next.Command?.AcceptsCount(next.Arguments.Count) == true;
            var isExclusive = isValid && !CommandExecutor.CanOverlap(_session, next.Command!, next.Arguments);
            if (_running > 0 && (isExclusive || _isExclusive)) return;
            _waiting.Dequeue();
            if (isValid)
            {
                (_running, _isExclusive) = (_running + 1, isExclusive);
                _ = RunAsync(next.Command!, next.Arguments, next.Reply);
            }
            else
            {
                next.Reply.SetResult(TransactionCommands.Reject(_session.Transaction, next.Command, RespValue.Error("ERR invalid")).ToString());
            }
        }
    }

    private async Task RunAsync(RedisCommand command, CommandArguments arguments, TaskCompletionSource<string> reply)
    {
        var run = CommandExecutor.RunAsync(_session, command, arguments).AsTask();
        var isImmediate = run.IsCompleted;
        await ((Task)run).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (--_running == 0 && _waiting.Count == 0) _session.Pipeline.HasFailed = false;
        if (run.Exception is { } fault) reply.SetException(fault.InnerExceptions);
        else reply.SetResult(run.Result.Kind == RespKind.Sequence && HasClientLeft ? Disconnected : run.Result.ToString());
        if (!isImmediate) StartCommands();
    }
}
