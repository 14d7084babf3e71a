using System.Buffers;
using System.Text;

namespace AkkaKv.Node.Tests;

public sealed class RespParserTests
{
    [Theory]
    [InlineData("*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n*1\r\n$0\r\n\r\n", "[GET|a\r\nb][]")]
    [InlineData("*0\r\n*-1\r\n\r\n \n PING  a\tb\n", "[PING|a|b]")]
    [InlineData("SET \"a b\\x41\\n\\\"\\xZ\" 'it\\'s \\n' pre\"fix\" \"\"\r\n", "[SET|a bA\n\"xZ|it's \\n|prefix|]")]
    [InlineData("ECHO \"HTTP/1.1\"\r\nECHO HTTP/1.1.1\r\n", "[ECHO|HTTP/1.1][ECHO|HTTP/1.1.1]")]
    [InlineData("SET \"a\r\n", "unbalanced quotes in request")]
    [InlineData("SET 'a'b\r\n", "unbalanced quotes in request")]
    [InlineData("PRI * HTTP/2.0\r\n", "this port serves the Redis protocol, not HTTP")]
    [InlineData("host: example\r\n", "this port serves the Redis protocol, not HTTP")]
    [InlineData("\u0016\u0003\u0001\nPING\n", "this port does not use TLS")]
    [InlineData("*x\r\n", "invalid multibulk length")]
    [InlineData("*1\n", "invalid multibulk length")]
    [InlineData("*2147483648\r\n", "invalid multibulk length")]
    [InlineData("*11111111111111111111111111", "invalid multibulk length")]
    [InlineData("*1\r\n*1\r\n", "expected '$', got '*'")]
    [InlineData("*1\r\n$-1\r\n", "invalid bulk length")]
    [InlineData("*1\r\n$536870913\r\n", "invalid bulk length")]
    [InlineData("*1\r\n$3\r\nPING\r\n", "a bulk string is longer than its declared length")]
    public void Input_should_be_parsed_the_same_however_it_is_split(string input, string expected)
    {
        for (var readBytes = 1; readBytes <= input.Length; readBytes++) Assert.Equal(expected, Parse(input, readBytes));
    }

    [Fact]
    public void Command_with_too_many_arguments_should_be_skipped()
    {
        var input = $"*1048577\r\n{string.Concat(Enumerable.Repeat("$1\r\nk\r\n", 1_048_577))}PING\r\n";

        Assert.Equal("ERR The command has 1048577 arguments, but the limit is 1048576. Split it.[PING]", Parse(input, 4096));
    }

    [Fact]
    public void Inline_command_should_be_limited() =>
        Assert.Equal("too big inline request", Parse(new string('x', RespParser.InlineLimit + 1), 1000));

    [Fact]
    public void Input_that_arrives_byte_by_byte_should_be_copied_a_bounded_number_of_times()
    {
        var input = $"ECHO {new string('x', 60_000)}\r\n*1\r\n$500000\r\n{new string('y', 500_000)}\r\n";

        var before = GC.GetAllocatedBytesForCurrentThread();
        var parsed = Parse(input, readBytes: 1);

        Assert.Equal(560_009, parsed.Length);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16L * input.Length);
    }

    [Theory]
    [InlineData(2, "*11\r\n$-1\r\n*-1\r\n-a  b\r\n:1\r\n$3\r\n1.5\r\n$1\r\nt\r\n*2\r\n:1\r\n:2\r\n*2\r\n:1\r\n:2\r\n*0\r\n*0\r\n:-7\r\n+OK\r\n")]
    [InlineData(3, "*11\r\n_\r\n_\r\n-a  b\r\n#t\r\n,1.5\r\n=5\r\ntxt:t\r\n%1\r\n:1\r\n:2\r\n*1\r\n*2\r\n:1\r\n:2\r\n~0\r\n>0\r\n:-7\r\n+OK\r\n")]
    public void Every_kind_of_reply_should_be_written_in_both_protocols(int protocol, string expected)
    {
        RespValue[] pair = [RespValue.Integer(1), RespValue.Integer(2)];
        var all = RespValue.Array(
            RespValue.Null, RespValue.NullArray, RespValue.Error("a\r\nb"), RespValue.Boolean(true), RespValue.Double("1.5"),
            RespValue.Verbatim("t"), RespValue.Map(pair), RespValue.Pairs(pair), RespValue.Set(), RespValue.Push(), RespValue.Integer(-7));
        var output = new ArrayBufferWriter<byte>();

        RespWriter.Write(output, RespValue.Sequence(all, RespValue.Ok), protocol);

        Assert.Equal(expected, Encoding.UTF8.GetString(output.WrittenSpan));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Reply_should_be_encoded_the_same_in_slices(int protocol)
    {
        RespValue[] items = [.. Enumerable.Range(0, 30_000).Select(index => RespValue.Bulk($"item {index}"))];
        var text = new byte[(3 * SlicedReply.SliceBytes) + 1];
        new Random(1).NextBytes(text);
        var reply = RespValue.Array(RespValue.Pairs(items), RespValue.Set(), RespValue.NestedMap(items), RespValue.Bulk(text));
        var expected = new ArrayBufferWriter<byte>();
        RespWriter.Write(expected, reply, protocol);

        var actual = new ArrayBufferWriter<byte>();
        var sliced = new SlicedReply(reply, protocol);
        while (!sliced.IsComplete)
        {
            var before = actual.WrittenCount;
            sliced.WriteSlice(actual);
            Assert.InRange(actual.WrittenCount - before, 1, 2 * SlicedReply.SliceBytes);
        }

        Assert.True(expected.WrittenSpan.SequenceEqual(actual.WrittenSpan));
    }

    /// <summary>Returns each command in brackets, and each error without its common prefix.</summary>
    private static string Parse(string text, int readBytes)
    {
        var memory = new InputMemory(new ByteBudget(MemoryAccount.Standalone(1 << 30)));
        var parser = new RespParser(1 << 20, memory);
        var results = new StringBuilder();
        for (ReadOnlySpan<byte> input = Encoding.UTF8.GetBytes(text); !input.IsEmpty;)
        {
            var read = input[..Math.Min(readBytes, input.Length)];
            var length = read.Length;
            var result = parser.Parse(ref read, needsLogin: false, out var command);
            input = input[(length - read.Length)..];
            if (result == ParseResult.Command) results.Append('[').AppendJoin('|', WordsOf(command.Arguments)).Append(']');
            else if (command.Error.IsError) results.Append(Encoding.UTF8.GetString(command.Error.Bytes.Span));
            if (result == ParseResult.Malformed) break;
            if (result == ParseResult.Command) memory.Discard();
        }

        return results.Replace("ERR Protocol error: ", "").ToString();
    }

    private static IEnumerable<string> WordsOf(CommandArguments arguments) =>
        Enumerable.Range(0, arguments.Count).Select(index => Encoding.UTF8.GetString(arguments[index].Span));
}
