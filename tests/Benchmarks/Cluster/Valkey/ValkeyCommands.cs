using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>Encodes a pipeline of <c>SET</c> commands that ends with one <c>WAITAOF</c>, and checks its responses.</summary>
internal static class ValkeyCommands
{
    public const string NotDurable = "NotDurable";

    public static void WriteSet(IBufferWriter<byte> request, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        request.Write("*3\r\n$3\r\nSET\r\n"u8);
        WriteArgument(request, key);
        WriteArgument(request, value);
    }

    /// <summary>Waits until the primary and a number of replicas have fsynced all of the connection's earlier writes.</summary>
    public static void WriteWait(IBufferWriter<byte> request, int replicas, int timeoutMilliseconds)
    {
        request.Write("*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n"u8);
        WriteArgument(request, replicas);
        WriteArgument(request, timeoutMilliseconds);
    }

    /// <summary>Succeeds if every write was synced by the primary and enough replicas. Returns null if responses are missing.</summary>
    public static Answer? Parse(ReadOnlySpan<byte> received, int sets, int replicas)
    {
        // Each SET returns one line. WAITAOF returns three: an array header, the primary's count and the replicas' count.
        for (var index = 0; index < sets + 3; index++)
        {
            var length = received.IndexOf("\r\n"u8);
            if (length < 0)
                return null;
            var line = received[..length];
            received = received[(length + 2)..];
            if (index <= sets && !line.SequenceEqual(index < sets ? "+OK"u8 : "*2"u8))
                return Answer.Failed(Encoding.ASCII.GetString(line));
            if (index == sets + 1 && CountOf(line) < 1)
                return Answer.Failed(NotDurable);
            if (index == sets + 2 && CountOf(line) < replicas)
                return Answer.Failed(NotDurable);
        }

        return Answer.Done;
    }

    private static int CountOf(ReadOnlySpan<byte> line) =>
        line is [(byte)':', .. var digits] && Utf8Parser.TryParse(digits, out int count, out _) ? count : 0;

    private static void WriteArgument(IBufferWriter<byte> request, int number)
    {
        Span<byte> digits = stackalloc byte[11];
        Utf8Formatter.TryFormat(number, digits, out var length);
        WriteArgument(request, digits[..length]);
    }

    private static void WriteArgument(IBufferWriter<byte> request, ReadOnlySpan<byte> bytes)
    {
        request.Write("$"u8);
        request.WriteNumber(bytes.Length);
        request.Write("\r\n"u8);
        request.Write(bytes);
        request.Write("\r\n"u8);
    }
}
