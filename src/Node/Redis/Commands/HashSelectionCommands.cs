using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commands that select fields of a hash by a pattern or at random.</summary>
internal static class HashSelectionCommands
{
    /// <summary>A negative count repeats fields, so the size of the hash does not bound the reply.</summary>
    private const int MaximumRepeatedFields = 100_000;

    /// <summary>Bounds the time for which a pattern with many wildcards can occupy the event loop.</summary>
    private const long LargeHashMatchSteps = 16_000_000;

    /// <summary>Commands on a small hash do not wait for a <see cref="TimeSlice"/>, so many of them can run in a row.</summary>
    private const long SmallHashMatchSteps = 32 * TimeSlice.LargeValueBytes;

    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        new("hscan", -3, CommandTraits.None, Scan),
        new("hrandfield", -2, CommandTraits.None, (key, arguments) => arguments.Count == 2 ? PickOne(key) : PickMany(key, arguments)),
    ];

    /// <summary>
    /// Returns all matching fields in one page, as Redis does for a small hash. Each further page would have to read the whole value again.
    /// </summary>
    private static RespValue Scan(KeyState key, CommandArguments arguments)
    {
        const NumberStyles Cursor = NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign;
        if (!ulong.TryParse(arguments[2].Span, Cursor, CultureInfo.InvariantCulture, out _)) return RespValue.Error("ERR invalid cursor");
        if (!key.Exists) return Page([]);
        if (StoredHash.Read(key, out var hash) is { } error) return error;

        var (pattern, withValues) = ((ReadOnlyMemory<byte>?)null, true);
        for (var index = 3; index < arguments.Count; index++)
        {
            if (arguments.Is(index, "NOVALUES"u8)) withValues = false;
            else if (index + 1 == arguments.Count) return RedisErrors.Syntax;
            else if (arguments.Is(index, "MATCH"u8)) pattern = arguments[++index];
            else if (!arguments.Is(index, "COUNT"u8)) return RedisErrors.Syntax;
            else if (!arguments.TryGetInteger(++index, out var count)) return RedisErrors.NotAnInteger;
            else if (count < 1) return RedisErrors.Syntax;
        }

        var matches = new List<HashField>();
        var steps = key.Value.Length < TimeSlice.LargeValueBytes ? SmallHashMatchSteps : LargeHashMatchSteps;
        foreach (var field in hash.Fields)
        {
            if (pattern is null || Glob.IsMatch(pattern.Value.Span, field.Name.Span, ref steps)) matches.Add(field);
            if (steps < 0) return RespValue.Unsupported("ERR the pattern takes too long to match. Use a shorter pattern.");
        }

        return Page(withValues ? HashCommands.NamesAndValues(matches) : HashCommands.Names(matches));
    }

    private static RespValue Page(RespValue[] items) => RespValue.Array(RespValue.Bulk("0"), RespValue.Array(items));

    private static RespValue PickOne(KeyState key) => StoredHash.Read(key, out var hash)
        ?? (hash.Count == 0 ? RespValue.Null : RespValue.Bulk(hash.Fields.ElementAt(Random.Shared.Next(hash.Count)).Name));

    private static RespValue PickMany(KeyState key, CommandArguments arguments)
    {
        var withValues = arguments.Count == 4 && arguments.Is(3, "WITHVALUES"u8);
        if (!arguments.TryGetInteger(2, out var count)) return RedisErrors.NotAnInteger;
        if (count == long.MinValue)
            return RespValue.Error($"ERR value is out of range, value must between -{long.MaxValue} and {long.MaxValue}");
        if (arguments.Count > 3 && !withValues) return RedisErrors.Syntax;
        if (withValues && Math.Abs(count) > long.MaxValue / 2) return RespValue.Error("ERR value is out of range");
        if (StoredHash.Read(key, out var hash) is { } error) return error;
        if (hash.Count == 0) return RespValue.Array();
        if (count < -MaximumRepeatedFields)
            return RespValue.Unsupported($"ERR value is out of range, the count must be at least -{MaximumRepeatedFields}");

        var fields = hash.Fields.ToArray();
        var picked = count < 0 ? Random.Shared.GetItems(fields, (int)-count)
            : count < fields.Length ? fields.Shuffle().Take((int)count)
            : fields;
        return HashCommands.WithinReplyLimit(
            withValues ? RespValue.Pairs(HashCommands.NamesAndValues(picked)) : RespValue.Array(HashCommands.Names(picked)));
    }
}
