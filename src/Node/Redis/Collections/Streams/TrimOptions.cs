namespace AkkaKv.Node;

/// <summary>The options of <c>XADD</c> and <c>XTRIM</c>.</summary>
internal sealed class TrimOptions
{
    /// <summary>An approximate trim removes a multiple of this many entries, so that most additions change only the last page.</summary>
    private const int Step = 100;

    private const int DefaultLimit = 100 * Step;

    private long? _maximumLength, _limit;
    private StreamId? _minimumId;
    private bool _isApproximate;

    public bool CreatesStream { get; private set; } = true;

    private bool HasStrategy => _maximumLength is not null || _minimumId is not null;

    /// <summary>Returns the index of the first argument that is not an option.</summary>
    public int Parse(CommandArguments arguments, bool isAdd)
    {
        var i = 2;
        for (; i < arguments.Count; i++)
        {
            var (option, hasValue) = (arguments.Word(i), i + 1 < arguments.Count);
            if (option is "maxlen" or "minid" && hasValue) ParseStrategy(arguments, ref i, isLength: option == "maxlen");
            else if (option == "limit" && hasValue) _limit = NonNegative(arguments, ++i, "LIMIT");
            else if (option == "nomkstream" && isAdd) CreatesStream = false;
            else if (option is "delref" or "acked") throw new CollectionException("DELREF and ACKED are not supported. Use XACK and XDEL.");
            else if (option != "keepref") break;
        }

        return i;
    }

    public void Validate(bool isAdd)
    {
        var problem = _limit > 0 && !HasStrategy ? "LIMIT cannot be used without specifying a trimming strategy"
            : !isAdd && !HasStrategy ? "XTRIM must be called with a trimming strategy"
            : _limit is not null && !_isApproximate ? "LIMIT cannot be used without the special ~ option"
            : null;
        if (problem is not null) throw new CommandException($"ERR syntax error, {problem}");
    }

    /// <summary>Returns the number of removed entries.</summary>
    public long Apply(StreamTree stream)
    {
        var length = stream.State.Length;
        var count = _minimumId is { } id ? stream.Entries.PositionOf(id) : Math.Max(0, length - (_maximumLength ?? length));
        if (_isApproximate && _limit != 0) count = Math.Min(count, _limit ?? DefaultLimit);
        if (_isApproximate && count < length) count -= count % Step;
        stream.Trim(count);
        return count;
    }

    private static long NonNegative(CommandArguments arguments, int index, string name) =>
        arguments.Integer(index) is >= 0 and var number ? number : throw new CommandException($"ERR The {name} argument must be >= 0.");

    private void ParseStrategy(CommandArguments arguments, ref int index, bool isLength)
    {
        if (HasStrategy) throw new CommandException("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
        if (index + 2 < arguments.Count && arguments[index + 1].Span is [(byte)'~' or (byte)'='])
            _isApproximate = arguments.Is(++index, "~"u8);
        if (isLength) _maximumLength = NonNegative(arguments, ++index, "MAXLEN");
        else _minimumId = StreamSyntax.Id(arguments[++index]);
    }
}
