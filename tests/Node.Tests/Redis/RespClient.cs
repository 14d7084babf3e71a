using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Node.Tests;

/// <summary>A minimal RESP2 and RESP3 client. One task may send while another one reads.</summary>
internal sealed class RespClient : IDisposable
{
    private readonly Stream _stream;
    private readonly byte[] _buffer = new byte[16 * 1024];
    private ReadOnlyMemory<byte> _unread;

    private RespClient(Socket socket, Stream stream) => (Socket, _stream) = (socket, stream);

    public Socket Socket { get; }

    /// <summary>Connects to a node, or to any other server that speaks RESP.</summary>
    public static async Task<RespClient> ConnectAsync(IPEndPoint address, SslClientAuthenticationOptions? tls = null)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(address);
        var stream = new NetworkStream(socket, ownsSocket: true);
        if (tls is null) return new RespClient(socket, stream);
        var secure = new SslStream(stream);
        await secure.AuthenticateAsClientAsync(tls).WaitAsync(Eventually.Limit);
        return new RespClient(socket, secure);
    }

    /// <summary>Encodes a command. An argument is a byte array, a <see cref="ReadOnlyMemory{T}"/> of bytes, or is sent as text.</summary>
    public static byte[] Encode(params object[] arguments)
    {
        var output = new ArrayBufferWriter<byte>();
        RespWriter.Write(output, RespValue.Array([.. arguments.Select(argument => argument switch
        {
            byte[] bytes => RespValue.Bulk(bytes),
            ReadOnlyMemory<byte> bytes => RespValue.Bulk(bytes),
            _ => RespValue.Bulk(Convert.ToString(argument, CultureInfo.InvariantCulture)!),
        })]), protocol: 2);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>Sends a command and reads the next reply.</summary>
    public async Task<RespValue> CallAsync(params object[] arguments)
    {
        await SendAsync(arguments);
        return await ReadAsync();
    }

    /// <summary>Like <see cref="CallAsync"/>, with the reply as text, such as <c>Status OK</c> or <c>Array [Bulk a, Null]</c>.</summary>
    public async Task<string> TextAsync(params object[] arguments) => (await CallAsync(arguments)).ToString();

    public Task SendAsync(params object[] arguments) => SendRawAsync(Encode(arguments));

    public Task SendRawAsync(string text) => SendRawAsync(Encoding.UTF8.GetBytes(text));

    public Task SendRawAsync(byte[] bytes) => _stream.WriteAsync(bytes).AsTask().WaitAsync(Eventually.Limit);

    /// <summary>Reads the next reply or pushed message.</summary>
    /// <exception cref="IOException">The server has closed the connection.</exception>
    public async Task<RespValue> ReadAsync()
    {
        var line = await ReadLineAsync();
        var rest = line.AsMemory(1);
        return (char)line[0] switch
        {
            '+' => RespValue.Status(rest),
            '-' => RespValue.Error(rest),
            ':' => RespValue.Integer(Number()),
            '_' => RespValue.Null,
            '#' => RespValue.Boolean(line[1] == 't'),
            ',' => RespValue.Double(Encoding.UTF8.GetString(rest.Span)),
            '$' => Number() < 0 ? RespValue.Null : RespValue.Bulk(await ReadBulkAsync(Number())),
            '=' => RespValue.Verbatim(Encoding.UTF8.GetString((await ReadBulkAsync(Number())).Span[4..])),
            '*' => Number() < 0 ? RespValue.NullArray : RespValue.Array(await ReadAsync(Number())),
            '%' => RespValue.Map(await ReadAsync(2 * Number())),
            '~' => RespValue.Set(await ReadAsync(Number())),
            '>' => RespValue.Push(await ReadAsync(Number())),
            _ => throw new InvalidDataException($"Not a RESP reply: {Encoding.UTF8.GetString(line)}"),
        };

        long Number() => long.Parse(rest.Span, CultureInfo.InvariantCulture);
    }

    /// <summary>Reads several replies.</summary>
    public async Task<RespValue[]> ReadAsync(long count)
    {
        var replies = new RespValue[count];
        for (var index = 0; index < count; index++) replies[index] = await ReadAsync();
        return replies;
    }

    /// <summary>Reads until the server closes the connection, and returns the undecoded text.</summary>
    public async Task<string> ReadToEndAsync()
    {
        var all = new ArrayBufferWriter<byte>();
        for (; await TryFillAsync(); _unread = default) all.Write(_unread.Span);
        return Encoding.UTF8.GetString(all.WrittenSpan);
    }

    public void Dispose() => _stream.Dispose();

    private async ValueTask<byte[]> ReadLineAsync()
    {
        byte[] line = [];
        while (line is not [.., (byte)'\n'])
        {
            await FillAsync();
            var count = _unread.Span.IndexOf((byte)'\n') is >= 0 and var end ? end + 1 : _unread.Length;
            line = [.. line, .. _unread.Span[..count]];
            _unread = _unread[count..];
        }

        return line is [_, .., (byte)'\r', _] ? line[..^2] : throw new InvalidDataException("A line does not end with CRLF.");
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadBulkAsync(long length)
    {
        var bytes = new byte[length + 2];
        for (var missing = bytes.AsMemory(); !missing.IsEmpty;)
        {
            await FillAsync();
            var count = Math.Min(missing.Length, _unread.Length);
            _unread[..count].CopyTo(missing);
            missing = missing[count..];
            _unread = _unread[count..];
        }

        return bytes.AsSpan().EndsWith("\r\n"u8) ? bytes.AsMemory(..^2) : throw new InvalidDataException("A string has a wrong length.");
    }

    private async ValueTask FillAsync()
    {
        if (!await TryFillAsync()) throw new EndOfStreamException("The server closed the connection.");
    }

    private async ValueTask<bool> TryFillAsync()
    {
        if (_unread.IsEmpty) _unread = _buffer.AsMemory(0, await _stream.ReadAsync(_buffer).AsTask().WaitAsync(Eventually.Limit));
        return !_unread.IsEmpty;
    }
}
