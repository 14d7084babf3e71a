using System.Text;

namespace AkkaKv.Node;

/// <summary>Reads arguments, and throws a <see cref="CommandException"/> with the error of Redis if they are invalid.</summary>
internal static class ArgumentParsing
{
    private const int LongestNumber = 5 * 1024;

    /// <summary>The argument in lowercase, for matching options.</summary>
    public static string Word(this CommandArguments arguments, int index) => arguments.Excerpt(index).ToLowerInvariant();

    public static IEnumerable<ReadOnlyMemory<byte>> From(this CommandArguments arguments, int first, int step = 1)
    {
        for (var index = first; index < arguments.Count; index += step) yield return arguments[index];
    }

    public static long Integer(this CommandArguments arguments, int index) =>
        arguments.TryGetInteger(index, out var number) ? number : throw new CommandException(RedisErrors.NotAnInteger);

    public static long Integer(this CommandArguments arguments, int index, long minimum, string error) =>
        arguments.TryGetInteger(index, out var number) && number >= minimum ? number : throw new CommandException($"ERR {error}");

    public static long NonNegative(this CommandArguments arguments, int index) =>
        arguments.Integer(index, 0, "value is out of range, must be positive");

    /// <summary>An integer whose sign can be changed.</summary>
    public static long Symmetric(this CommandArguments arguments, int index) => arguments.Integer(index) is > long.MinValue and var number
        ? number
        : throw new CommandException($"ERR value is out of range, value must between -{long.MaxValue} and {long.MaxValue}");

    /// <summary>True for the first of two keywords, and false for the second.</summary>
    public static bool Choose(this CommandArguments arguments, int index, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second) =>
        arguments.Is(index, first) || (arguments.Is(index, second) ? false : throw CommandException.Syntax());

    /// <summary>A number that neither overflows nor underflows, or an infinity.</summary>
    public static double Float(this CommandArguments arguments, int index, string error = "value is not a valid float")
    {
        var text = arguments[index].Span;
        var digits = text.IndexOfAny("eE"u8) is >= 0 and var exponent ? text[..exponent] : text;
        return text is [> (byte)' ', ..] && ParseFloat(text) is { } number
            && !((number == 0 || double.IsInfinity(number)) && digits.ContainsAnyInRange((byte)'1', (byte)'9'))
            ? number
            : throw new CommandException($"ERR {error}");
    }

    /// <summary>Parses as leniently as Redis parses the bound of a range; null for anything that is not a number.</summary>
    public static double? ParseFloat(ReadOnlySpan<byte> text) => text.IsEmpty ? 0
        : text.Length > LongestNumber || text[^1] <= ' ' ? null
        : LuaNumbers.Parse(Encoding.Latin1.GetString(text)) is not double.NaN and var number ? number
        : null;

    /// <summary>Parses <c>numkeys key... END [COUNT count]</c>, the arguments of <c>LMPOP</c> and <c>ZMPOP</c>.</summary>
    public static (int Keys, bool IsFirstEnd, long Count) MultiPop(
        this CommandArguments arguments, int index, ReadOnlySpan<byte> firstEnd, ReadOnlySpan<byte> secondEnd)
    {
        var keys = arguments.Integer(index, 1, "numkeys should be greater than 0");
        if (keys > arguments.Count - index - 2) throw CommandException.Syntax();
        index += (int)keys + 1;
        var isFirst = arguments.Choose(index++, firstEnd, secondEnd);
        if (index == arguments.Count) return ((int)keys, isFirst, 1);
        if (!arguments.Is(index++, "count"u8) || index == arguments.Count) throw CommandException.Syntax();
        var count = arguments.Integer(index++, 1, "count should be greater than 0");
        return index == arguments.Count ? ((int)keys, isFirst, count) : throw CommandException.Syntax();
    }

    /// <summary>Converts a timeout in seconds to milliseconds.</summary>
    public static long Timeout(this CommandArguments arguments, int index) =>
        Math.Ceiling(arguments.Float(index, "timeout is not a float or out of range") * 1000) switch
        {
            < 0 => throw new CommandException("ERR timeout is negative"),
            >= long.MaxValue => throw new CommandException("ERR timeout is out of range"),
            var milliseconds => (long)milliseconds,
        };
}
