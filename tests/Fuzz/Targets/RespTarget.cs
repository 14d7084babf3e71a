using System.Buffers;
using AkkaKv.Node;

namespace AkkaKv.Fuzz;

/// <summary>
/// The input of a Redis connection. The first byte selects the size of each read, and whether the client has yet to log in. The commands
/// and errors must not depend on the size.
/// </summary>
internal sealed class RespTarget : FuzzTarget
{
    private const int CommandBytes = 8 * 1024;

    public override IEnumerable<byte[]> Seeds() =>
    [
        [2, .. "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4\r\na\r\nb\r\n*0\r\n*-1\r\n*2\r\n$4\r\nECHO\r\n$0\r\n\r\n"u8],
        [0, .. "PING\r\n\r\nSET \"a\\x41\\n b\" 'it\\'s'  c\nGET k\r\n"u8],
        [131, .. "*3\r\n$4\r\nAUTH\r\n$3\r\nann\r\n$6\r\nsecret\r\nHELLO 3\r\n"u8],
        [100, .. "*2\r\n$4\r\nECHO\r\n$9000\r\n"u8, .. new byte[9000], .. "\r\nECHO HTTP/x\r\n"u8],
    ];

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        var (readBytes, needsLogin) = ((input[0] & 127) + 1, input[0] > 127);
        var (atOnce, isValid) = Parse(input.AsSpan(1), int.MaxValue, needsLogin);
        AssertSameBytes(atOnce, Parse(input.AsSpan(1), readBytes, needsLogin).Results);
        return isValid;
    }

    /// <summary>Returns the commands and errors, encoded as RESP.</summary>
    private static (byte[] Results, bool IsValid) Parse(ReadOnlySpan<byte> input, int readBytes, bool needsLogin)
    {
        var (budget, results, result) = (new ByteBudget(MemoryAccount.Standalone(1 << 20)), new ArrayBufferWriter<byte>(), ParseResult.Incomplete);
        var memory = new InputMemory(budget);
        var parser = new RespParser(CommandBytes, memory);
        while (!input.IsEmpty && result != ParseResult.Malformed)
        {
            var read = input[..Math.Min(readBytes, input.Length)];
            var length = read.Length;
            result = parser.Parse(ref read, needsLogin, out var command);
            Assert.NotEqual(ParseResult.Blocked, result);
            input = input[(length - read.Length)..];
            if (result == ParseResult.Incomplete) continue;
            Assert.InRange(memory.Bytes, 0, CommandBytes);
            memory.Discard();
            RespWriter.Write(results, result == ParseResult.Command ? ArrayOf(command.Arguments) : command.Error, protocol: 2);
        }

        parser.Release();
        Assert.Equal(0, budget.Used);
        return (results.WrittenSpan.ToArray(), result != ParseResult.Malformed);
    }

    private static RespValue ArrayOf(CommandArguments arguments)
    {
        Assert.NotEqual(0, arguments.Count);
        return RespValue.Array([.. Enumerable.Range(0, arguments.Count).Select(index => RespValue.Bulk(arguments[index]))]);
    }
}
