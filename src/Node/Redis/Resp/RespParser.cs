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
/// <param name="Error">Why the command was skipped or is malformed.</param>
internal readonly record struct ParsedCommand(CommandArguments Arguments, RespValue Error = default);

/// <summary>Parses the commands of one connection: arrays of bulk strings, and inline commands.</summary>
/// <remarks>
/// <para>The parser consumes all the input that it is given and copies each argument directly to its own array. Its work is therefore
/// linear however the input is split, and it holds no buffer between commands. A command cannot contain an array, so nothing nests.</para>
/// <para>An argument is charged when its length is announced. The caller must queue, detach or discard the memory of a complete command
/// before it parses the next one.</para>
/// </remarks>
/// <param name="commandBytes">The maximum size of a command.</param>
/// <param name="memory">The connection's memory for input.</param>
internal sealed class RespParser(int commandBytes, InputMemory memory)
{
    public const int ArgumentLimit = 1024 * 1024;
    public const int InlineLimit = 64 * 1024;

    /// <summary>The array of arguments grows from this size as they arrive, so that a header alone reserves little memory.</summary>
    private const int InitialArguments = 64;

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
        "TRYAGAIN The node is receiving too many large commands (akkakv.memory, akkakv.redis.input-bytes). The command was not executed.")
        .WithLimit(RedisLimit.InputBytes);

    /// <summary>True if a command has begun but is not complete.</summary>
    public bool IsInCommand => _state != State.Idle;

    /// <summary>The memory of the commands that have not started.</summary>
    public int HeldBytes => memory.Bytes + (_line?.WrittenCount ?? 0);

    /// <summary>Consumes input up to the end of the next command.</summary>
    /// <param name="input">Advanced past the consumed bytes.</param>
    /// <param name="needsLogin">Applies limits that are only large enough for logging in.</param>
    /// <param name="command">The command or its error, if the result has one.</param>
    public ParseResult Parse(ref ReadOnlySpan<byte> input, bool needsLogin, out ParsedCommand command)
    {
        command = default;
        while (!input.IsEmpty)
        {
            if (_state == State.Idle && !memory.TryBeginCommand()) return ParseResult.Blocked;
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
                command = new ParsedCommand(default, RespValue.Error($"ERR Protocol error: {fault}"));
                return ParseResult.Malformed;
            }

            if (_state != State.Idle || _count == 0) continue;
            command = new ParsedCommand(new CommandArguments(_arguments), _error);
            (_arguments, _count, _index, _error) = ([], 0, 0, default);
            return command.Error.IsError ? ParseResult.Skipped : ParseResult.Command;
        }

        return ParseResult.Incomplete;
    }

    /// <summary>Frees an incomplete command.</summary>
    public void Release()
    {
        memory.Budget.Return(_line?.WrittenCount ?? 0);
        memory.DiscardCommand();
        (_arguments, _bulk, _line) = ([], null, null);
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
            return _line!.WrittenCount <= InputMemory.SmallCommandBytes || memory.Budget.HasRoomFor(0) ? null : "too big inline request";
        if (InlineCommand.IsHttp(line)) return "this port serves the Redis protocol, not HTTP";
        if (InlineCommand.Split(line) is not { } words) return "unbalanced quotes in request";
        (_arguments, _count, _state) = (words, words.Length, State.Idle);
        if (_count > 0 && !TryCharge(line.Length + (_count * CommandBudget.ArgumentOverheadBytes))) Skip(OutOfMemory);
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
        if (count > ArgumentLimit) Skip(TooManyArguments(count));
        else if (count > 0) _arguments = new ReadOnlyMemory<byte>[Math.Min(_count, InitialArguments)];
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
        if (!TryCharge(length + CommandBudget.ArgumentOverheadBytes)) return false;
        _state = State.Bulk;
        if (_error.IsError) return true;
        if (_index == _arguments.Length) Array.Resize(ref _arguments, Math.Min(_count, 2 * _index));
        _bulk = GC.AllocateUninitializedArray<byte>(length);
        _arguments[_index] = _bulk;
        return true;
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

    /// <summary>Reserves memory for the command, or skips it at a limit. Returns false if the command must wait for room.</summary>
    private bool TryCharge(int bytes)
    {
        if (CheckSize(memory.CommandBytes + bytes) is { } error)
        {
            Skip(error);
            return true;
        }

        var grant = memory.Take(bytes);
        if (grant == InputGrant.Denied) Skip(OutOfMemory);
        return grant != InputGrant.Wait;
    }

    private RespValue? CheckSize(int bytes)
    {
        // A small command may be the EXEC of a full transaction.
        if (bytes <= InputMemory.SmallCommandBytes) return null;
        if (bytes > commandBytes) return TooLarge();
        return memory.QueuedBytes + bytes > CommandBudget.BytesLimit ? CommandBudget.TooManyBytes : null;
    }

    private RespValue TooLarge()
    {
        var setting = commandBytes < RedisSettings.LargestCommandBytes ? " (akkakv.redis.command-bytes)" : "";
        return RespValue.Error($"ERR The command is larger than the limit of {commandBytes} bytes{setting}. Split it.")
            .WithLimit(RedisLimit.CommandBytes);
    }

    private static RespValue TooManyArguments(long count) =>
        RespValue.Error($"ERR The command has {count} arguments, but the limit is {ArgumentLimit}. Split it.")
            .WithLimit(RedisLimit.CommandArguments);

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
            memory.Budget.Take(line.Length);
            (_line ??= new ArrayBufferWriter<byte>()).Write(line);
            return false;
        }

        if (_line is not { } start) return true;
        memory.Budget.Return(start.WrittenCount);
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
