namespace AkkaKv.Node;

/// <summary>Bounds the commands that a transaction keeps in memory.</summary>
internal struct CommandBudget
{
    public const int CommandLimit = 100_000;
    public const int BytesLimit = RedisSettings.LargestCommandBytes;

    /// <summary>The memory that an argument takes besides its bytes.</summary>
    public const int ArgumentOverheadBytes = 40;

    private static readonly RespValue _tooManyCommands =
        RespValue.Error("ERR The transaction has more than 100,000 commands. Split it up.").WithLimit(RedisLimit.MultiCommands);

    private int _count;

    public static RespValue TooManyBytes { get; } = RespValue
        .Error("ERR The transaction is larger than 112 MiB, including 40 bytes for each argument. Split it up.")
        .WithLimit(RedisLimit.MultiBytes);

    /// <summary>The error of a transaction for which <see cref="TryAdd"/> has failed.</summary>
    public readonly RespValue Error => _count > CommandLimit ? _tooManyCommands : TooManyBytes;

    public long Bytes { get; private set; }

    /// <summary>The memory that a command takes.</summary>
    public static long SizeOf(CommandArguments arguments)
    {
        var bytes = 0L;
        for (var i = 0; i < arguments.Count; i++) bytes += arguments[i].Length + ArgumentOverheadBytes;
        return bytes;
    }

    /// <summary>Counts a command. Returns false if a limit has been exceeded.</summary>
    public bool TryAdd(CommandArguments arguments)
    {
        Bytes += SizeOf(arguments);
        return ++_count <= CommandLimit && Bytes <= BytesLimit;
    }
}

/// <summary>Bounds the values that one reply collects.</summary>
internal struct ReplyBudget
{
    /// <summary>The limit for the bytes of the values themselves.</summary>
    public const int BytesLimit = 64 * 1024 * 1024;

    /// <summary>The limit for <see cref="Bytes"/>, which bounds the number of small elements.</summary>
    public const int MemoryBytesLimit = 2 * BytesLimit;

    private const int ItemOverheadBytes = 40;

    private long _overheadBytes;

    public static RespValue Exceeded { get; } = RespValue.Unsupported(
        "ERR The command reads more than 64 MiB, or 128 MiB including 40 bytes for each element. Nothing was changed. "
        + "Split it into several commands.").WithLimit(RedisLimit.ReplyBytes);

    public long PayloadBytes { get; private set; }

    /// <summary>The memory that the replies take.</summary>
    public readonly long Bytes => PayloadBytes + _overheadBytes;

    /// <summary>A budget that has counted one reply.</summary>
    public static ReplyBudget Of(in RespValue reply)
    {
        var budget = default(ReplyBudget);
        budget.Add(reply);
        return budget;
    }

    /// <summary>The memory that a reply takes.</summary>
    public static long SizeOf(in RespValue reply) => Of(reply).Bytes;

    /// <summary>Counts a reply. Returns false if a limit has been exceeded.</summary>
    public bool TryAdd(RespValue reply)
    {
        Add(reply);
        return PayloadBytes <= BytesLimit && Bytes <= MemoryBytesLimit;
    }

    private void Add(in RespValue reply)
    {
        var payloadBytes = reply.Kind == RespKind.Encoded ? reply.Number : reply.Bytes.Length;
        PayloadBytes += payloadBytes;
        _overheadBytes += ItemOverheadBytes + reply.Bytes.Length - payloadBytes;
        foreach (ref readonly var item in reply.Items) Add(item);
    }
}
