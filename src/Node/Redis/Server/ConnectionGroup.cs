using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The Redis connections of one event loop. Used only on that loop, except where noted.</summary>
/// <param name="server">The state that all groups share.</param>
/// <param name="index">The loop's index.</param>
/// <param name="input">This loop's view of the node's input budget.</param>
/// <param name="output">This loop's view of the node's output budget.</param>
internal sealed class ConnectionGroup(RedisServer server, int index, ByteBudget input, ByteBudget output)
{
    private readonly HashSet<RedisConnection> _connections = [];
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _count;

    /// <summary>The time of the latest sweep, as a value of <see cref="Environment.TickCount64"/>.</summary>
    private long _sweptAt;
    private bool _isSweeping;
    private bool _isDraining;

    public RedisServer Server => server;

    public int Index => index;

    public EventLoop Loop { get; } = server.Services.Node.Traffic.Loops[index];

    public KeyQueueLink KeyLink { get; } = new(server.Services.Node.Traffic.Loops, index, server.Services.Keys);

    public CommandStatistics Statistics { get; } = new();

    public ByteBudget Input => input;

    public ByteBudget Output => output;

    public long OutputBytesPerClient => output.Limit / 4;

    public IReadOnlyCollection<RedisConnection> Connections => _connections;

    /// <summary>The number of connections, including those that the loop has yet to start. Thread-safe.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>The number of commands that have started. Any thread may read it.</summary>
    public long CommandCount { get; private set; }

    /// <summary>Serves an accepted socket. Thread-safe.</summary>
    public void Accept(Socket socket, long id)
    {
        Interlocked.Increment(ref _count);
        Loop.Post(accepted => Add((Socket)accepted, id), socket);
    }

    public void Remove(RedisConnection connection)
    {
        server.OutputLimiter.Remove(connection);
        if (_connections.Remove(connection)) Interlocked.Decrement(ref _count);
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
        CommandCount++;
        (client.LastCommand, client.ActiveAt) = (command.Name, _sweptAt);
    }

    private void Add(Socket socket, long id)
    {
        RedisConnection? connection = null;
        try
        {
            ObjectDisposedException.ThrowIf(_isDraining, this);
            connection = new RedisConnection(this, socket, id);
            connection.Start();
            _connections.Add(connection);
            server.OutputLimiter.Add(connection);
            if (!_isSweeping) Sweep();
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException)
        {
            Interlocked.Decrement(ref _count);
            connection?.Session.Client.Connection.Dispose();
            socket.Dispose();
        }
    }

    private void Sweep()
    {
        _sweptAt = Environment.TickCount64;
        // A hash set allows removal while it is enumerated.
        foreach (var connection in _connections) connection.Sweep(_sweptAt);
        _isSweeping = _connections.Count > 0;
        var milliseconds = (int)Math.Min(500, server.Settings.ClientTimeout.TotalMilliseconds / 4);
        if (_isSweeping) Loop.PostAfter(milliseconds, static group => ((ConnectionGroup)group).Sweep(), this);
    }

    private void Drain(TimeSpan limit)
    {
        _isDraining = true;
        foreach (var connection in _connections)
        {
            if (connection.IsIdle || limit == TimeSpan.Zero) connection.Abort(null);
            else connection.Close();
        }

        if (_connections.Count == 0) _drained.TrySetResult();
        else Loop.PostAfter((int)limit.TotalMilliseconds, _ => Drain(TimeSpan.Zero), this);
    }
}
