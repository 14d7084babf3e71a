using System.Net.Sockets;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's Redis connections, and the limits that they share. Used only on its loop, except where noted.</summary>
/// <remarks>
/// All connections run on the router's event loop, so a command reaches the router without waking a thread, and the state that commands
/// share needs no locks. The server belongs to the process, so connections stay open while the actor system restarts.
/// </remarks>
internal sealed class RedisServer
{
    private static readonly RespValue InternalError = RespValue.Error(
        "ERR The command failed with an internal error, and may have been applied. See the node's log.");

    private readonly Dictionary<long, RedisConnection> _connections = [];
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ILogger _log;
    private readonly int _sweepMilliseconds;
    private readonly TokenBucket _logLimit = new(10, 10_000);
    private double _logFullAt;
    private int _count;

    /// <summary>The time of the latest sweep, as a value of <see cref="Environment.TickCount64"/>.</summary>
    private long _sweptAt;
    private bool _isSweeping;
    private bool _isDraining;

    public RedisServer(NodeParts node, RedisSettings settings, ILogger log)
    {
        (Settings, _log, Loop) = (settings, log, node.Traffic.Loops[0]);
        (Input, Output) = (new ByteBudget(settings.InputBytes), new ByteBudget(settings.OutputBytes));
        Certificate = node.Context.Settings.Security.Redis;
        Meters = new RedisMeters(node.Context.Meters.Meter, () => Volatile.Read(ref _count), Input, Output);
        var prefixes = settings.Prefixes.Select(prefix => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(prefix));
        Services = new RedisServices(new RouterLink(node, Loop, settings.OutputBytes / 4), [.. prefixes])
        {
            Node = node,
            Server = this,
            PubSub = new PubSub(Loop, node.Channels, settings, Meters),
        };
        _sweepMilliseconds = (int)Math.Min(500, settings.ClientTimeout.TotalMilliseconds / 4);
    }

    public RedisSettings Settings { get; }

    public EventLoop Loop { get; }

    public RedisServices Services { get; }

    public RedisMeters Meters { get; }

    /// <summary>Null for plaintext.</summary>
    public ServerCertificate? Certificate { get; }

    public ByteBudget Input { get; }

    public ByteBudget Output { get; }

    public long OutputBytesPerClient => Output.Limit / 4;

    public IReadOnlyCollection<RedisConnection> Connections => _connections.Values;

    /// <summary>The number of connections since the node started.</summary>
    public long AcceptedCount { get; private set; }

    /// <summary>Serves an accepted socket, or rejects it at the connection limit. Thread-safe.</summary>
    public void Accept(Socket socket)
    {
        if (Interlocked.Increment(ref _count) <= Settings.Connections && Services.Node.Traffic.Descriptors.AllowClient)
        {
            Loop.Post(accepted => Add((Socket)accepted), socket);
            return;
        }

        Interlocked.Decrement(ref _count);
        if (Certificate is null) socket.Send("-ERR max number of clients reached\r\n"u8, SocketFlags.None, out _);
        socket.Dispose();
        Loop.Post(static server => ((RedisServer)server).Reject(Rejection.Connections, null), this);
    }

    public void Remove(RedisConnection connection)
    {
        if (_connections.Remove(connection.Session.Client.Id)) Interlocked.Decrement(ref _count);
        if (_isDraining && _connections.Count == 0) _drained.TrySetResult();
    }

    /// <summary>Lets the commands in flight finish for a limited time, and closes all connections. Thread-safe.</summary>
    public Task DrainAsync(TimeSpan limit)
    {
        Loop.Post(_ => Drain(limit), this);
        return _drained.Task;
    }

    public void CountCommand(ClientInfo client, RedisCommand command)
    {
        Meters.Commands++;
        (client.LastCommand, client.ActiveAt) = (command.Name, _sweptAt);
    }

    /// <summary>Disconnects the client with the most unread output while the total is over the limit.</summary>
    public void EnforceOutputLimit()
    {
        if (Output.HasRoomFor(0)) return;
        // Messages that wait in a closed connection's queue are released only when its commands finish.
        if (_connections.Values.Sum(connection => connection.UnsentBytes) > Output.Limit)
            _connections.Values.MaxBy(connection => connection.UnsentBytes)!.Abort(Rejection.Output);
    }

    /// <summary>Counts a rejection, and logs those that the client cannot be told about or that need an operator.</summary>
    public void Reject(Rejection reason, ClientInfo? client)
    {
        Meters[reason]++;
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
                _connections.Count);
        }
    }

    /// <summary>Logs an exception from a command, and returns the client's reply.</summary>
    public RespValue ReportFailure(Exception e)
    {
        if (MayLog()) _log.LogError(e, "A Redis command failed unexpectedly");
        return InternalError;
    }

    private bool MayLog() => _logLimit.TryTake(ref _logFullAt, Environment.TickCount64);

    private void Add(Socket socket)
    {
        try
        {
            ObjectDisposedException.ThrowIf(_isDraining, this);
            var connection = new RedisConnection(this, socket, ++AcceptedCount);
            connection.Start();
            _connections.Add(AcceptedCount, connection);
            if (!_isSweeping) Sweep();
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException)
        {
            Interlocked.Decrement(ref _count);
            socket.Dispose();
        }
    }

    private void Sweep()
    {
        _sweptAt = Environment.TickCount64;
        // A dictionary allows removal while it is enumerated.
        foreach (var connection in _connections.Values) connection.Sweep(_sweptAt);
        _isSweeping = _connections.Count > 0;
        if (_isSweeping) Loop.PostAfter(_sweepMilliseconds, static server => ((RedisServer)server).Sweep(), this);
    }

    private void Drain(TimeSpan limit)
    {
        _isDraining = true;
        foreach (var connection in _connections.Values)
        {
            if (connection.IsIdle || limit == TimeSpan.Zero) connection.Abort(null);
            else connection.Close();
        }

        if (_connections.Count == 0) _drained.TrySetResult();
        else Loop.PostAfter((int)limit.TotalMilliseconds, _ => Drain(TimeSpan.Zero), this);
    }
}
