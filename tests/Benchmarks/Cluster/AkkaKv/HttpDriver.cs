using System.Buffers;
using System.Buffers.Text;
using System.Net;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>
/// The HTTP API through a minimal HTTP/1.1 client, with persistent connections spread across the nodes and no pipelining. The client shares
/// its cores with the nodes, so the CPU time of <see cref="HttpClient"/> would hide differences between the servers.
/// </summary>
/// <param name="pool">The connections.</param>
/// <param name="loginHeader">The Authorization header with its line ending; empty if access control is off.</param>
internal sealed class HttpDriver(ConnectionPool pool, byte[] loginHeader) : IClusterDriver
{
    private const int ConnectionsLimit = 512;

    public int? Connections => pool.Size;

    /// <summary>Opens one connection for each request in flight at peak concurrency.</summary>
    public static Task<IClusterDriver> ConnectAsync(AkkaKvServers servers, IReadOnlyList<int> concurrencies)
    {
        var connections = concurrencies.Where(many => many <= ConnectionsLimit).Append(ClusterWorkloads.PlainConnections).Max();
        return ConnectAsync(ClusterAccess.Of(servers), connections);
    }

    public static async Task<IClusterDriver> ConnectAsync(ClusterAccess access, int connections)
    {
        var addresses = access.Nodes.Select(node => new IPEndPoint(IPAddress.Loopback, node.HttpPort)).ToList();
        var login = access is (_, { } user, { } password) ? $"Authorization: {ClusterUsers.LoginOf(user, password)}\r\n" : "";
        return new HttpDriver(await ConnectionPool.ConnectAsync(addresses, connections), Encoding.ASCII.GetBytes(login));
    }

    public async ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w)
    {
        var connection = await pool.RentAsync().ConfigureAwait(false);
        var request = connection.Request;
        WriteStart(request, "PUT /kv/"u8, key.Span, "?w="u8, w);
        request.Write("Content-Length: "u8);
        request.WriteNumber(value.Length);
        request.Write("\r\n\r\n"u8);
        request.Write(value.Span);
        var answer = await connection.ExchangeAsync(Parse).ConfigureAwait(false);
        pool.Return(connection);
        return answer;
    }

    public async ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r)
    {
        var connection = await pool.RentAsync().ConfigureAwait(false);
        WriteStart(connection.Request, "GET /kv/"u8, key.Span, "?r="u8, r);
        connection.Request.Write("\r\n"u8);
        var answer = await connection.ExchangeAsync(Parse).ConfigureAwait(false);
        pool.Return(connection);
        return answer;
    }

    public ValueTask DisposeAsync()
    {
        pool.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Accepts 204, and 200 with a <c>Content-Length</c>. Returns null if the response is incomplete.</summary>
    public static Answer? Parse(ReadOnlySpan<byte> received)
    {
        var headLength = received.IndexOf("\r\n\r\n"u8);
        if (headLength < 0)
            return null;
        var head = received[..headLength];
        if (head.StartsWith("HTTP/1.1 204"u8))
            return Answer.Done;
        if (!head.StartsWith("HTTP/1.1 200"u8))
            return Answer.Failed(Encoding.ASCII.GetString(received[..received.IndexOf("\r\n"u8)]));

        var name = "\r\nContent-Length: "u8;
        var header = head.IndexOf(name);
        if (header < 0 || !Utf8Parser.TryParse(head[(header + name.Length)..], out int length, out _))
            return Answer.Failed("NoContentLength");
        var body = received[(headLength + "\r\n\r\n"u8.Length)..];
        return body.Length < length ? null : new Answer(body.ToArray(), null);
    }

    /// <summary>Writes the request line and the common headers. The benchmark's keys are digits, so they need no escaping.</summary>
    private void WriteStart(
        IBufferWriter<byte> request, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> key, ReadOnlySpan<byte> parameter, int quorum)
    {
        request.Write(prefix);
        request.Write(key);
        request.Write(parameter);
        request.WriteNumber(quorum);
        request.Write(" HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: application/octet-stream\r\n"u8);
        request.Write(loginHeader);
    }
}
