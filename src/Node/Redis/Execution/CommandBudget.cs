namespace AkkaKv.Node;

/// <summary>Bounds the commands that a transaction keeps in memory.</summary>
internal struct CommandBudget
{
    public const int CommandLimit = 10_000;
    public const int BytesLimit = 8 * 1024 * 1024;

    /// <summary>The limits, for an error message.</summary>
    public const string Limits = "10,000 commands or 8 MiB";

    /// <summary>The memory that an argument takes besides its bytes.</summary>
    private const int ArgumentOverheadBytes = 16;

    private int _count;

    public long Bytes { get; private set; }

    /// <summary>Counts a command. Returns false if a limit has been exceeded.</summary>
    public bool TryAdd(CommandArguments arguments)
    {
        for (var i = 0; i < arguments.Count; i++) Bytes += arguments[i].Length + ArgumentOverheadBytes;
        return ++_count <= CommandLimit && Bytes <= BytesLimit;
    }
}

/// <summary>Bounds the values that one reply collects.</summary>
internal struct ReplyBudget
{
    public const int BytesLimit = 64 * 1024 * 1024;

    private const int ItemOverheadBytes = 40;

    public static RespValue Exceeded { get; } =
        RespValue.Unsupported("ERR The command reads more than 64 MiB. Nothing was changed. Split it into several commands.");

    public long Bytes { get; private set; }

    /// <summary>The memory that a reply takes.</summary>
    public static long SizeOf(in RespValue reply)
    {
        long bytes = reply.Bytes.Length + ItemOverheadBytes;
        foreach (ref readonly var item in reply.Items) bytes += SizeOf(item);
        return bytes;
    }

    /// <summary>Counts a reply. Returns false if the limit has been exceeded.</summary>
    public bool TryAdd(RespValue reply)
    {
        Bytes += SizeOf(reply);
        return Bytes <= BytesLimit;
    }
}
