using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What commands need from their connection.</summary>
internal interface IRedisConnection
{
    /// <summary>Checks the logged-in user's right to a stored key. Returns null if it is granted.</summary>
    RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right);

    /// <summary>Sends an out-of-band message. A client that does not read its messages is disconnected.</summary>
    void Push(RespValue message);
}

/// <summary>The state of one client connection. Used only on the connection's event loop.</summary>
internal sealed class RedisSession(RedisServices services, IRedisConnection connection)
{
    public RedisServices Services => services;

    public IRedisConnection Connection => connection;

    /// <summary>The RESP version: 2 or 3.</summary>
    public int Protocol { get; set; } = 2;

    public int Database { get; set; }

    public PendingTransaction Transaction { get; } = new();

    /// <summary>The prefix of the selected database's stored keys.</summary>
    public ReadOnlyMemory<byte> Prefix => services.Prefixes[Database];

    /// <summary>The stored form of a key in the selected database.</summary>
    public byte[] StoredKey(ReadOnlySpan<byte> key) => [.. Prefix.Span, .. key];
}
