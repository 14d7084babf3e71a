using System.Buffers;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Fuzz;

/// <summary>Inline Redis commands, one per line, that are applied in turn to one key. The seeds name every <see cref="KeyCommand"/>.</summary>
internal sealed class KeyCommandTarget : FuzzTarget
{
    private const long Now = 1_800_000_000_000;
    private const int ValueBytesLimit = 1024;
    private const int CommandLimit = 32;

    private static readonly string[] Values = ["SET k 10 EX 100", "HSET k a 1 b 2.5 c text"];

    private static readonly string[] Options =
    [
        "SET k v NX GET PXAT 1900000000000\nSET k w IFEQ v KEEPTTL\nGETEX k PERSIST\nEXPIRE k 10 GT\nDELEX k IFNE v",
        "BITFIELD k OVERFLOW SAT INCRBY i5 #3 9 SET u8 0 255 GET i64 1\nBITCOUNT k 0 -1 BIT\nBITPOS k 1 0 -1 BYTE",
        "HSETEX k FNX FIELDS 2 a 1 b 2\nHSCAN k 0 MATCH [a-b]* COUNT 1 NOVALUES\nHRANDFIELD k -3 WITHVALUES\nHGETDEL k FIELDS 1 a",
        "INCRBYFLOAT k 1.5e300\nINCRBYFLOAT k 0x1p-3\nSETRANGE k 1000 x\nAPPEND k \"\\xff\\x00\"",
    ];

    /// <summary>A command may repeat a field many times in its reply.</summary>
    public override long FixedAllocationBytes => CommandLimit * (16L << 20);

    public override IEnumerable<byte[]> Seeds() => CommandTable.All.OfType<KeyCommand>()
        .Select(command => $"{command.Name} k{string.Concat(Enumerable.Repeat(" 1", Math.Abs(command.Arity) - 2))}")
        .Select(line => string.Join('\n', Values.Select(value => $"DELEX k\n{value}\n{line}")))
        .Concat(Options)
        .Select(Encoding.UTF8.GetBytes);

    public override bool Run(byte[] input)
    {
        var (state, count) = (new KeyState(Now, ValueBytesLimit), 0);
        foreach (var line in input.AsSpan().Split((byte)'\n'))
        {
            if (InlineCommand.Split(input.AsSpan(line)) is not [var name, ..] words || ++count > CommandLimit) return false;
            if (CommandTable.Find(name.Span) is not KeyCommand command || !command.AcceptsCount(words.Length)) return false;
            state = Apply(command, new CommandArguments(words), state);
        }

        return true;
    }

    private static KeyState Apply(KeyCommand command, CommandArguments arguments, KeyState before)
    {
        var original = before.Value.ToArray();
        var state = before.Exists
            ? new KeyState(Now, ValueBytesLimit, before.Value, before.ContentType, before.ExpiresAt)
            : new KeyState(Now, ValueBytesLimit);
        var reply = command.Apply(state, arguments);

        RespWriter.Write(new ArrayBufferWriter<byte>(), reply, protocol: 3);
        AssertSameBytes(original, before.Value.Span);
        if (reply.IsError || KeyAccessRules.Of(command, arguments) == KeyAccess.Read) Assert.False(state.IsChanged);
        Assert.InRange(state.Value.Length, 0, ValueBytesLimit);
        Assert.False(state.ExpiresAt <= Now);
        return state;
    }
}
