using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Spreads a node's Redis connections over its event loops, and holds the limits that they share. Thread-safe.</summary>
/// <remarks>
/// A connection stays on the loop of its <see cref="ConnectionGroup"/>. The server belongs to the process, so connections stay open while
/// the actor system restarts.
/// </remarks>
internal sealed class RedisServer
{
    private static readonly RespValue InternalError = RespValue.Error(
        "ERR The command failed with an internal error, and may have been applied. See the node's log.");

    private readonly ILogger _log;
    private readonly TokenBucket _logLimit = new(10, 10_000);

    /// <summary>Guards the admission of connections and the log's rate limit.</summary>
    private readonly Lock _gate = new();
    private double _logFullAt;

    public RedisServer(NodeParts node, RedisSettings settings, ILogger log)
    {
        (Settings, _log, Certificate) = (settings, log, node.Context.Settings.Security.Redis);
        var (firstLoop, loops) = (node.Traffic.Loops[0], node.Traffic.Loops.Length);
        var memory = node.Memory;
        // The reserve covers all that one connection can have in flight.
        var reserve = 2L * Math.Min(settings.CommandBytes, RedisSettings.GuaranteedCommandBytes);
        var input = ViewsOf(memory.Open("redis-input", settings.InputBytes, settings.IsInputAutomatic, reserve), loops);
        if (settings.IsInputAutomatic) LargeInput = new LargeInputQueue(memory.Open("redis-large-input", long.MaxValue), memory.Limit / 4);
        LargeReplies = memory.Open("redis-large-replies", long.MaxValue, settings.IsOutputAutomatic);
        var output = ViewsOf(memory.Open("redis-output", settings.OutputBytes, settings.IsOutputAutomatic), loops);
        OutputLimiter = new OutputLimiter(output[0]);
        Meters = new RedisMeters(node.Context.Meters.Meter, () => ConnectionCount, () => CommandCount, input[0], output[0]);
        var prefixes = settings.Prefixes.Select(prefix => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(prefix));
        var cluster = node.Gateway.ClientFor(RequestWindow.Commands);
        Services = new RedisServices(cluster, [.. prefixes], node.Transactions.Engine.Scheduler, memory)
        {
            Node = node,
            Transactions = node.Transactions.Engine,
            OrdersPipelines = settings.OrdersPipelines,
            Waiters = new KeyWaiters(node.Transactions.Engine.Environment, new WatchSignals(node.Watches, firstLoop).Start),
            Server = this,
            PubSub = new PubSub(firstLoop, node.Redis, settings, Meters, memory),
            Scripts = new ScriptService(settings.Scripts, memory),
        };
        Services.Forwarder = new CommandForwarder(Services, node.Redis);
        node.Redis.Executor = request =>
            node.Transactions.CallAsync(_ => new ForwardedRun(Services, request.Body).CommitAsync(), CancellationToken.None);
        Groups = [.. Enumerable.Range(0, loops).Select(index => new ConnectionGroup(this, index, input[index], output[index]))];
    }

    public RedisSettings Settings { get; }

    /// <summary>One group for each event loop.</summary>
    public IReadOnlyList<ConnectionGroup> Groups { get; } = [];

    public RedisServices Services { get; }

    public RedisMeters Meters { get; }

    /// <summary>Null for plaintext.</summary>
    public ServerCertificate? Certificate { get; }

    public OutputLimiter OutputLimiter { get; }

    /// <summary>Null if the operator has limited all input to a size.</summary>
    public LargeInputQueue? LargeInput { get; }

    /// <summary>The replies that a <see cref="LargeReplyWriter"/> is encoding.</summary>
    public MemoryAccount LargeReplies { get; }

    public int ConnectionCount => Groups.Sum(group => group.Count);

    public long CommandCount => Groups.Sum(group => group.CommandCount);

    /// <summary>The number of connections since the node started.</summary>
    public long AcceptedCount { get; private set; }

    /// <summary>Serves an accepted socket on the loop with the fewest connections, or rejects it at the connection limit.</summary>
    public void Accept(Socket socket)
    {
        lock (_gate)
        {
            if (ConnectionCount < Settings.Connections && Services.Node.Traffic.Descriptors.AllowClient)
            {
                // The first loop has other work too, so it loses a tie.
                Groups.MinBy(group => (group.Count, -group.Index))!.Accept(socket, Services.Node.Traffic.Monitor.Clients.NextId());
                AcceptedCount++;
                return;
            }
        }

        Reject(Rejection.Connections, null);
        if (Certificate is null) socket.Send("-ERR max number of clients reached\r\n"u8, SocketFlags.None, out _);
        socket.Dispose();
    }

    /// <summary>Lets the commands in flight finish for a limited time, and closes all connections.</summary>
    public Task DrainAsync(TimeSpan limit) => Task.WhenAll(Groups.Select(group => group.DrainAsync(limit)));

    /// <summary>Counts a rejection, and logs those that the client cannot be told about or that need an operator.</summary>
    public void Reject(Rejection reason, ClientInfo? client)
    {
        Meters.CountRejection(reason);
        if (reason == Rejection.Output && MayLog())
        {
            _log.LogWarning(
                "Disconnected the Redis client at {Address}, because it does not read its replies (akkakv.redis.output-bytes)",
                client?.Remote);
        }
        else if (reason == Rejection.Connections && MayLog())
        {
            _log.LogWarning(
                "Rejected a Redis client, because {Count} are connected. Raise akkakv.redis.max-connections or the open file limit",
                ConnectionCount);
        }
    }

    /// <summary>Reports an error that has a <see cref="RespValue.Limit"/>.</summary>
    public void ReportLimit(in RespValue reply)
    {
        var error = reply.IsError ? reply : Array.Find(reply.Items.ToArray(), item => item.Limit != RedisLimit.None);
        var limit = JsonNamingPolicy.KebabCaseLower.ConvertName(error.Limit.ToString());
        Services.Node.Context.Limits.Report(limit, Encoding.UTF8.GetString(error.Bytes.Span));
    }

    /// <summary>Logs an exception from a command, and returns the client's reply.</summary>
    public RespValue ReportFailure(Exception e)
    {
        if (MayLog()) _log.LogError(e, "A Redis command failed unexpectedly");
        return InternalError;
    }

    private static ByteBudget[] ViewsOf(MemoryAccount account, int loops) =>
        [.. Enumerable.Range(0, loops).Select(_ => new ByteBudget(account))];

    private bool MayLog()
    {
        lock (_gate) return _logLimit.TryTake(ref _logFullAt, Environment.TickCount64);
    }
}
