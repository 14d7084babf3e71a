using System.Buffers;

namespace AkkaKv.Node;

internal enum ParseResult
{
    /// <summary>All input has been consumed, and no command is complete.</summary>
    Incomplete,
    Command,

    /// <summary>The budget has no room for the next argument. Pass the remaining input again later.</summary>
    Blocked,

    /// <summary>A well-formed command exceeded a limit and was skipped. The next command can be parsed.</summary>
    Skipped,

    /// <summary>The input is not RESP, so the start of the next command is unknown. The parser must not be used again.</summary>
    Malformed,
}

/// <summary>A command, or the error that takes its place.</summary>
/// <param name="Arguments">The command.</param>
/// <param name="Bytes">The command's share of the input budget. The caller must return it.</param>
/// <param name="Error">Why the command was skipped or is malformed.</param>
internal readonly record struct ParsedCommand(CommandArguments Arguments, int Bytes, RespValue Error = default);

/// <summary>Parses the commands of one connection: arrays of bulk strings, and inline commands.</summary>
/// <remarks>
/// <para>The parser consumes all the input that it is given and copies each argument directly to its own array. Its work is therefore
/// linear however the input is split, and it holds no buffer between commands. A command cannot contain an array, so nothing nests.</para>
/// <para>An argument is charged to the budget when its length is announced. Small commands may overdraw the budget, so that large ones
/// cannot lock them out; the connection limit bounds their total. A command waits for room only for its first large argument, because
/// commands that wait while they hold memory could block each other.</para>
/// </remarks>
/// <param name="commandBytes">The maximum size of a command.</param>
/// <param name="budget">The memory for the commands of all connections.</param>
internal sealed class RespParser(int commandBytes, ByteBudget budget)
{
    public const int ArgumentLimit = 100_000;
    public const int InlineLimit = 64 * 1024;
    public const int SmallCommandBytes = 4 * 1024;

    /// <summary>The memory that an argument takes in addition to its bytes.</summary>
    private const int ArgumentOverhead = 40;

    /// <summary>A type byte, a 64-bit integer and a carriage return.</summary>
    private const int HeaderLimit = 22;

    /// <summary>As in Redis, a longer argument is a protocol error. A shorter one that is too large is skipped.</summary>
    private const int BulkLimit = 512 * 1024 * 1024;

    private const int ArgumentsBeforeLogin = 10;
    private const int LengthBeforeLogin = 4 * 1024;
    private const byte TlsHandshake = 0x16;

    private State _state;

    /// <summary>The start of a line that is split across inputs.</summary>
    private ArrayBufferWriter<byte>? _line;
    private ReadOnlyMemory<byte>[] _arguments = [];
    private int _count;
    private int _index;
    private int _bytes;

    /// <summary>The argument being read; null while the command is being skipped.</summary>
    private byte[]? _bulk;

    /// <summary>The bytes still missing from the argument and its line break.</summary>
    private int _missing;
    private RespValue _error;

    private enum State : byte
    {
        Idle,
        Inline,
        Count,
        Length,
        Reserve,
        Bulk,
    }

    public static RespValue OutOfMemory { get; } = RespValue.Error(
        "TRYAGAIN The node is receiving too many large commands (akkakv.memory, akkakv.redis.input-bytes). The command was not executed.");

    /// <summary>True if a command has begun but is not complete.</summary>
    public bool IsInCommand => _state != State.Idle;

    /// <summary>The budget that the incomplete command holds.</summary>
    public int HeldBytes => _bytes + (_line?.WrittenCount ?? 0);

    /// <summary>Consumes input up to the end of the next command.</summary>
    /// <param name="input">Advanced past the consumed bytes.</param>
    /// <param name="needsLogin">Applies limits that are only large enough for logging in.</param>
    /// <param name="command">The command or its error, if the result has one.</param>
    public ParseResult Parse(ref ReadOnlySpan<byte> input, bool needsLogin, out ParsedCommand command)
    {
        command = default;
        while (!input.IsEmpty)
        {
            if (_state == State.Reserve && !TryReserve()) return ParseResult.Blocked;
            var fault = _state switch
            {
                State.Idle => Begin(input[0]),
                State.Inline => ReadInline(ref input, needsLogin),
                State.Count => ReadCount(ref input, needsLogin),
                State.Length => ReadLength(ref input, needsLogin),
                _ => ReadBulk(ref input),
            };
            if (fault is not null)
            {
                Release();
                command = new ParsedCommand(default, 0, RespValue.Error($"ERR Protocol error: {fault}"));
                return ParseResult.Malformed;
            }

            if (_state != State.Idle || _count == 0) continue;
            command = new ParsedCommand(new CommandArguments(_arguments), _bytes, _error);
            (_arguments, _count, _index, _bytes, _error) = ([], 0, 0, 0, default);
            return command.Error.IsError ? ParseResult.Skipped : ParseResult.Command;
        }

        return ParseResult.Incomplete;
    }

    /// <summary>Continues a command that is <see cref="ParseResult.Blocked"/> but must not wait. Skips it if the budget is full.</summary>
    public void Unblock() => Reserve(hasRoom: false);

    /// <summary>Frees an incomplete command.</summary>
    public void Release()
    {
        budget.Return(HeldBytes);
        (_arguments, _bulk, _line, _bytes) = ([], null, null, 0);
    }

    private string? Begin(byte first)
    {
        _state = first == '*' ? State.Count : State.Inline;
        return first == TlsHandshake ? "this port does not use TLS" : null;
    }

    private string? ReadInline(ref ReadOnlySpan<byte> input, bool needsLogin)
    {
        if (IsLineLongerThan(needsLogin ? LengthBeforeLogin : InlineLimit, input)) return "too big inline request";
        if (!TryReadLine(ref input, out var line))
            return _line!.WrittenCount <= SmallCommandBytes || budget.HasRoomFor(0) ? null : "too big inline request";
        if (InlineCommand.IsHttp(line)) return "this port serves the Redis protocol, not HTTP";
        if (InlineCommand.Split(line) is not { } words) return "unbalanced quotes in request";
        (_arguments, _count, _state) = (words, words.Length, State.Idle);
        if (_count > 0) Charge(line.Length + (_count * ArgumentOverhead));
        return null;
    }

    private string? ReadCount(ref ReadOnlySpan<byte> input, bool needsLogin)
    {
        const string Invalid = "invalid multibulk length";
        if (IsLineLongerThan(HeaderLimit, input)) return Invalid;
        if (!TryReadLine(ref input, out var line)) return null;
        if (!TryParseHeader(line, out var count) || count > int.MaxValue) return Invalid;
        if (needsLogin && count > ArgumentsBeforeLogin) return "unauthenticated multibulk length";
        (_count, _state) = count > 0 ? ((int)count, State.Length) : (0, State.Idle);
        if (count > ArgumentLimit) Skip(RespValue.Error($"ERR The command has more than {ArgumentLimit} arguments. Split it."));
        else if (count > 0 && Charge(_count * ArgumentOverhead)) _arguments = new ReadOnlyMemory<byte>[_count];
        return null;
    }

    private string? ReadLength(ref ReadOnlySpan<byte> input, bool needsLogin)
    {
        const string Invalid = "invalid bulk length";
        if (_line is null && input[0] != '$') return $"expected '$', got '{(input[0] is >= 32 and < 127 ? (char)input[0] : ' ')}'";
        if (IsLineLongerThan(HeaderLimit, input)) return Invalid;
        if (!TryReadLine(ref input, out var line)) return null;
        if (!TryParseHeader(line, out var length) || length is < 0 or > BulkLimit) return Invalid;
        if (needsLogin && length > LengthBeforeLogin) return "unauthenticated bulk length";
        (_missing, _state) = ((int)length + 2, _error.IsError ? State.Bulk : State.Reserve);
        return null;
    }

    /// <summary>Allocates the next argument, or skips the command. Returns false if the command must wait for room.</summary>
    private bool TryReserve()
    {
        var length = _missing - 2;
        var mayWait = _bytes <= SmallCommandBytes && _bytes + length > SmallCommandBytes && _bytes + length <= commandBytes;
        if (mayWait && !budget.HasRoomToBegin(length)) return false;
        // A second check could fail because of another loop, and would reject a command that may wait.
        Reserve(hasRoom: mayWait);
        return true;
    }

    private void Reserve(bool hasRoom)
    {
        var length = _missing - 2;
        if (Charge(length, hasRoom)) _arguments[_index] = _bulk = GC.AllocateUninitializedArray<byte>(length);
        _state = State.Bulk;
    }

    private string? ReadBulk(ref ReadOnlySpan<byte> input)
    {
        var count = Math.Clamp(_missing - 2, 0, input.Length);
        if (_bulk is not null && count > 0) input[..count].CopyTo(_bulk.AsSpan(_bulk.Length - (_missing - 2)));
        _missing -= count;
        // Redis ignores these two bytes, and so stores a truncated value if the client has miscounted the length.
        for (input = input[count..]; _missing > 0 && !input.IsEmpty; _missing--, input = input[1..])
        {
            if (input[0] != (_missing == 2 ? '\r' : '\n')) return "a bulk string is longer than its declared length";
        }

        if (_missing == 0) (_bulk, _state) = (null, ++_index == _count ? State.Idle : State.Length);
        return null;
    }

    /// <summary>Reserves memory for the command. At a limit, skips the command and returns false.</summary>
    private bool Charge(int bytes, bool hasRoom = false)
    {
        if (_bytes + bytes > commandBytes)
        {
            Skip(RespValue.Error($"ERR The command is larger than the limit of {commandBytes} bytes (akkakv.redis.command-bytes)."));
            return false;
        }

        if (!hasRoom && _bytes + bytes > SmallCommandBytes && !budget.HasRoomFor(bytes))
        {
            Skip(OutOfMemory);
            return false;
        }

        budget.Take(bytes);
        _bytes += bytes;
        return true;
    }

    private void Skip(RespValue error)
    {
        Release();
        _error = error;
    }

    private bool IsLineLongerThan(int limit, ReadOnlySpan<byte> input)
    {
        var room = limit - (_line?.WrittenCount ?? 0);
        return input.Length > room && (room < 0 || !input[..(room + 1)].Contains((byte)'\n'));
    }

    /// <summary>Takes a line without its line feed. If the line is incomplete, keeps its start and returns false.</summary>
    private bool TryReadLine(ref ReadOnlySpan<byte> input, out ReadOnlySpan<byte> line)
    {
        var end = input.IndexOf((byte)'\n');
        line = end < 0 ? input : input[..end];
        input = end < 0 ? default : input[(end + 1)..];
        if (end < 0)
        {
            budget.Take(line.Length);
            (_line ??= new ArrayBufferWriter<byte>()).Write(line);
            return false;
        }

        if (_line is not { } start) return true;
        budget.Return(start.WrittenCount);
        start.Write(line);
        line = start.WrittenSpan;
        _line = null;
        return true;
    }

    private static bool TryParseHeader(ReadOnlySpan<byte> line, out long number)
    {
        number = 0;
        return line is [_, .. var digits, (byte)'\r'] && CommandArguments.TryParseInteger(digits, out number);
    }
}
