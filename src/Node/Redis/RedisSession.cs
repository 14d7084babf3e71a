using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What commands need from their connection.</summary>
internal interface IRedisConnection
{
    /// <summary>True if the client has closed its side, even if the connection has not read that far. Any loop may read it.</summary>
    bool HasClientLeft => false;

    /// <summary>Checks the logged-in user's right to a stored key. Returns null if it is granted.</summary>
    RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right);

    /// <summary>Checks the logged-in user's right to a request, such as a listing. Returns null if it is granted.</summary>
    RequestFailure? Check(IProtocolMessage request);

    /// <summary>True if the logged-in user may read a stored key. Nothing is audited.</summary>
    bool MayRead(ReadOnlySpan<byte> key);

    /// <summary>The rights with which another node may run the connection's commands; by default, none.</summary>
    IReadOnlyList<AccessGrant> DelegateRights() => [];

    /// <summary>Records that the client deletes all keys with a prefix. Does nothing for a connection without an audit log.</summary>
    void AuditFlush(ReadOnlySpan<byte> prefix)
    {
    }

    /// <summary>
    /// Sends an out-of-band message after the replies to all commands that have started. A client that does not read its messages is
    /// disconnected.
    /// </summary>
    void Push(RespValue message);

    /// <summary>Starts no more commands, and closes the connection after the pending replies and an optional error.</summary>
    void Close(RespValue? error = null);
}

/// <summary>The state of one client connection. Only the connection's event loop changes it.</summary>
/// <remarks>
/// The body of a transaction or script reads the login and the protocol on other threads. The commands that change those run alone.
/// </remarks>
internal sealed class RedisSession(RedisServices services, IRedisConnection connection)
{
    /// <summary>Raised by <c>RESET</c>, and when the connection closes. The handlers are then removed.</summary>
    public event Action? Resetting;

    public RedisServices Services => services;

    public IRedisConnection Connection => connection;

    /// <summary>The connection's event loop; by default, the first.</summary>
    public EventLoop Loop { get => field ?? services.Cluster.Loop; init; }

    /// <summary>Null for a session without a connection group.</summary>
    public KeyQueueLink? KeyLink { private get; init; }

    public ClientInfo Client { get => field ?? throw new InvalidOperationException("There is no client."); init; }

    /// <summary>The logged-in user, whose rights follow the current policy.</summary>
    public Caller Caller { get; set; } = Caller.Anonymous;

    /// <summary>True if the client may only log in: it has not done so in enforced mode, or its login has been revoked.</summary>
    public bool NeedsLogin => services.Node.Context.Access.Mode switch
    {
        AccessMode.Off => false,
        AccessMode.Permissive => Caller.IsRevoked,
        _ => Caller.IsRevoked || Caller.IsAnonymousForKeys,
    };

    /// <summary>Null until the first command about subscriptions.</summary>
    public Subscriber? Subscriber { get; set; }

    public bool IsSubscribed { get; set; }

    /// <summary>True once the connection starts no more commands. The client may still be waiting for replies.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>The RESP version: 2 or 3.</summary>
    public int Protocol { get; set; } = 2;

    public int Database { get; set; }

    /// <summary>True once a script or transaction has had to move from a key's queue to the transaction engine.</summary>
    public bool HasUsedSeveralKeys { get; set; }

    public PendingTransaction Transaction { get; } = new();

    public CommandPipeline Pipeline => field ??= new(this);

    /// <summary>The prefix of the selected database's stored keys.</summary>
    public ReadOnlyMemory<byte> Prefix => services.Prefixes[Database];

    /// <summary>The stored form of a key in the selected database.</summary>
    public byte[] StoredKey(ReadOnlySpan<byte> key) => [.. Prefix.Span, .. key];

    /// <summary>Queues an operation behind the others on its key, and completes on the connection's loop.</summary>
    public ValueTask<RespValue> RunInQueueAsync(KeyOperation operation) =>
        KeyLink is { } link ? link.RunAsync(operation) : services.Keys.RunAsync(operation);

    /// <summary>Returns to the state of a new connection.</summary>
    public void Reset()
    {
        RaiseResetting();
        Transaction.Reset();
        (Protocol, Database, Caller, Client.Name) = (2, 0, Caller.Anonymous, "");
    }

    public void Close()
    {
        IsClosed = true;
        RaiseResetting();
    }

    private void RaiseResetting()
    {
        var handlers = Resetting;
        Resetting = null;
        handlers?.Invoke();
    }
}
