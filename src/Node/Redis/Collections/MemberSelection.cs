using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Scans and random samples, which work alike for sets, sorted sets and hashes.</summary>
internal static class MemberSelection
{
    /// <summary>Up to this size, a scan returns the whole collection in its usual order, as in Redis.</summary>
    public const int SmallCount = 128;

    /// <summary>A negative count repeats members, so the size of the collection does not bound the reply.</summary>
    private const int MaximumSample = 100_000;

    private const int ScanBytes = 1024 * 1024;

    /// <summary>Bounds the time for which a pattern with many wildcards can occupy the event loop.</summary>
    private const long LargeMatchSteps = 16_000_000;

    /// <summary>Commands on a small value do not wait for a <see cref="TimeSlice"/>, so many of them can run in a row.</summary>
    private const long SmallMatchSteps = 32 * TimeSlice.LargeValueBytes;

    /// <summary>Reads one step of a scan: members with their values, and the next cursor.</summary>
    public delegate (IEnumerable<TreeEntry> Members, ulong Next) ScanStep(ulong cursor, long count);

    /// <param name="index">The members.</param>
    /// <param name="convert">Puts the members of a step in order, and turns their data into the values of the reply.</param>
    public static ScanStep StepsOf(MemberIndex index, Func<List<TreeEntry>, IEnumerable<TreeEntry>> convert) => (cursor, count) =>
    {
        var (members, next) = index.Scan(cursor, index.Count <= SmallCount ? SmallCount : count, ScanBytes);
        return (convert(members), next);
    };

    /// <param name="key">The key.</param>
    /// <param name="arguments">The command.</param>
    /// <param name="withoutValues">The option that leaves out the values; null if there are none.</param>
    /// <param name="open">Opens the collection.</param>
    public static RespValue Scan(KeyState key, CommandArguments arguments, string? withoutValues, Func<ScanStep> open)
    {
        const NumberStyles Cursor = NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign;
        if (!ulong.TryParse(arguments[2].Span, Cursor, CultureInfo.InvariantCulture, out var cursor))
            return RespValue.Error("ERR invalid cursor");
        if (!key.Exists) return RespValue.Array(RespValue.Bulk("0"), RespValue.Array());

        var (step, pattern, count, hasValues) = (open(), default(ReadOnlyMemory<byte>?), (long)SmallCount, withoutValues is not null);
        for (var index = 3; index < arguments.Count; index++)
        {
            if (arguments.Word(index) == withoutValues) hasValues = false;
            else if (arguments.Is(index, "novalues"u8)) return RespValue.Error("ERR NOVALUES option can only be used in HSCAN");
            else if (index + 1 == arguments.Count) return RedisErrors.Syntax;
            else if (arguments.Is(index, "match"u8)) pattern = arguments[++index];
            else if (!arguments.Is(index, "count"u8) || (count = arguments.Integer(++index)) < 1) return RedisErrors.Syntax;
        }

        var (members, next) = step(cursor, count);
        var items = new List<RespValue>();
        var steps = key.Value.Length < TimeSlice.LargeValueBytes && !key.HasPages ? SmallMatchSteps : LargeMatchSteps;
        foreach (var (name, value) in members)
        {
            var isMatch = pattern is null || Glob.IsMatch(pattern.Value.Span, name.Span, ref steps);
            if (steps < 0) return RespValue.Unsupported("ERR the pattern takes too long to match. Use a shorter pattern.");
            if (isMatch) items.Add(RespValue.Bulk(name));
            if (isMatch && hasValues) items.Add(RespValue.Bulk(value));
        }

        return RespValue.Array(RespValue.Bulk(next.ToString(CultureInfo.InvariantCulture)), RespValue.Array([.. items]));
    }

    /// <summary>Parses the count of <c>HRANDFIELD</c> or <c>ZRANDMEMBER</c>, and the option that adds the values.</summary>
    public static (long Count, bool HasValues) ParseSample(CommandArguments arguments, ReadOnlySpan<byte> withValues)
    {
        if (arguments.Count == 2) return (1, false);
        var (count, hasValues) = (arguments.Symmetric(2), arguments.Count == 4 && arguments.Is(3, withValues));
        if (arguments.Count > 3 && !hasValues) throw CommandException.Syntax();
        if (hasValues && Math.Abs(count) > long.MaxValue / 2) throw new CommandException("ERR value is out of range");
        return (count, hasValues);
    }

    /// <summary>Chooses distinct indexes or, for a negative count, any. A repeated run chooses the same, and finds its pages.</summary>
    public static IEnumerable<long> Sample(CommandArguments arguments, long size, long count)
    {
        if (size == 0 || count >= size) return Enumerable.Range(0, int.CreateSaturating(size)).Select(index => (long)index);
        if (Math.Abs(count) > MaximumSample && (count < 0 || size > 2 * MaximumSample))
        {
            var bound = count < 0 ? $"least -{MaximumSample}" : $"most {MaximumSample}";
            throw new CommandException(RespValue.Unsupported($"ERR value is out of range, the count must be at {bound}"));
        }

        var random = new Random(arguments.Seed);
        if (count < 0) return Enumerable.Range(0, (int)-count).Select(_ => random.NextInt64(size));

        // Floyd's algorithm.
        var chosen = new HashSet<long>();
        for (var highest = size - count; highest < size; highest++)
        {
            if (!chosen.Add(random.NextInt64(highest + 1))) chosen.Add(highest);
        }

        return chosen;
    }
}
