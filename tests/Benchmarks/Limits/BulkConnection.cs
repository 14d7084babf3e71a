using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>A RESP2 reply. Strings and integers have a text, and arrays have items.</summary>
internal readonly record struct BulkReply(string? Text, BulkReply[] Items, string? Error = null)
{
    public IEnumerable<string?> Texts => Items.Select(item => item.Text);

    public bool Is(long number) => Text == number.ToString(CultureInfo.InvariantCulture);
}

/// <summary>A blocking RESP2 connection to loopback, for requests and replies of any size. Strings have one character for each byte.</summary>
internal sealed class BulkConnection : IDisposable
{
    private const int TimeoutMilliseconds = 600_000;
    private const int MaximumAttempts = 30;

    private readonly TcpClient _client = new() { NoDelay = true, ReceiveTimeout = TimeoutMilliseconds };
    private readonly StreamReader _reader;
    private readonly CancellationTokenRegistration _cancellation;

    public BulkConnection(int port, CancellationToken stop)
    {
        _client.Connect(IPAddress.Loopback, port);
        _reader = new StreamReader(_client.GetStream(), Encoding.Latin1, detectEncodingFromByteOrderMarks: false, bufferSize: 1 << 16);
        _cancellation = stop.Register(_client.Close);
    }

    public static ReadOnlyMemory<byte> Encode(IEnumerable<string[]> commands)
    {
        var output = new ArrayBufferWriter<byte>();
        foreach (var command in commands)
        {
            Encoding.Latin1.GetBytes($"*{command.Length}\r\n", output);
            foreach (var word in command) Encoding.Latin1.GetBytes($"${word.Length}\r\n{word}\r\n", output);
        }

        return output.WrittenMemory;
    }

    /// <summary>Runs a command that must succeed. Repeats it after a transient error that changed nothing.</summary>
    public BulkReply Call(params string[] command)
    {
        for (var attempt = 1; ; attempt++)
        {
            var reply = Exchange(Encode([command]), 1);
            if (reply.Error is null) return reply;
            var isTransient = reply.Error.Split(' ')[0] is "TRYAGAIN" or "NOREPLICAS" or "LOADING";
            if (!isTransient || attempt == MaximumAttempts) throw new IOException($"{command[0]} failed: {reply.Error}");
            Thread.Sleep(TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>Sends encoded commands. Returns the first error, or else the last reply.</summary>
    public BulkReply Exchange(ReadOnlyMemory<byte> request, int commands)
    {
        var sending = _client.GetStream().WriteAsync(request).AsTask();
        var result = Read();
        for (var index = 1; index < commands; index++)
        {
            var next = Read();
            if (result.Error is null) result = next;
        }

        sending.GetAwaiter().GetResult();
        return result;
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        _reader.Dispose();
        _client.Dispose();
    }

    private BulkReply Read()
    {
        var line = ReadLine();
        if (line[0] == '-') return new BulkReply(null, [], line[1..]);
        if (line[0] is '+' or ':') return new BulkReply(line[1..], []);

        var length = int.Parse(line.AsSpan(1), CultureInfo.InvariantCulture);
        if (length < 0) return new BulkReply(null, []);
        if (line[0] == '*') return new BulkReply(null, [.. Enumerable.Range(0, length).Select(_ => Read())]);

        var text = string.Create(length, _reader, static (characters, reader) => reader.ReadBlock(characters));
        ReadLine();
        return new BulkReply(text, []);
    }

    private string ReadLine() => _reader.ReadLine() ?? throw new EndOfStreamException("The server closed the connection.");
}
