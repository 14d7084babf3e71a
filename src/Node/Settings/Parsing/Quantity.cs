using System.Collections.Frozen;
using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>Numbers with units, as in HOCON: <c>250ms</c>, <c>64MiB</c>.</summary>
internal static partial class Quantity
{
    private static readonly FrozenDictionary<string, decimal> Ticks = Table(
        StringComparer.Ordinal,
        (0.01m, "ns nano nanos nanosecond nanoseconds"),
        (TimeSpan.TicksPerMicrosecond, "us micro micros microsecond microseconds"),
        // The leading space adds the empty unit: in HOCON, a bare number means milliseconds.
        (TimeSpan.TicksPerMillisecond, " ms milli millis millisecond milliseconds"),
        (TimeSpan.TicksPerSecond, "s sec secs second seconds"),
        (TimeSpan.TicksPerMinute, "m min mins minute minutes"),
        (TimeSpan.TicksPerHour, "h hr hrs hour hours"),
        (TimeSpan.TicksPerDay, "d day days"));

    private static readonly FrozenDictionary<string, decimal> Bytes = Table(
        StringComparer.OrdinalIgnoreCase,
        (1, " B byte bytes"),
        (1L << 10, "K Ki KiB kibibyte kibibytes"),
        (1L << 20, "M Mi MiB mebibyte mebibytes"),
        (1L << 30, "G Gi GiB gibibyte gibibytes"),
        (1L << 40, "T Ti TiB tebibyte tebibytes"),
        (1_000, "kB kilobyte kilobytes"),
        (1_000_000, "MB megabyte megabytes"),
        (1_000_000_000, "GB gigabyte gigabytes"),
        (1_000_000_000_000, "TB terabyte terabytes"));

    /// <summary>Parses a duration. A number without a unit is in milliseconds.</summary>
    public static bool TryDuration(string text, out TimeSpan duration)
    {
        var isRead = TryRead(text, Ticks, out var ticks);
        duration = new TimeSpan(ticks);
        return isRead;
    }

    /// <summary>Reads a number of bytes, ignoring case. <c>M</c> and <c>MiB</c> are 1024 × 1024, <c>MB</c> is 1000 × 1000.</summary>
    public static bool TryBytes(string text, out long bytes) => TryRead(text, Bytes, out bytes);

    private static bool TryRead(string text, FrozenDictionary<string, decimal> units, out long result)
    {
        result = 0;
        if (NumberAndUnit().Match(text) is not { Success: true } match || !units.TryGetValue(match.Groups[2].Value, out var unit))
            return false;
        var value = decimal.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
        if (value > long.MaxValue / unit) return false;
        result = (long)(value * unit);
        return true;
    }

    private static FrozenDictionary<string, decimal> Table(StringComparer comparer, params (decimal Factor, string Names)[] units) =>
        units.SelectMany(unit => unit.Names.Split(' ').Select(name => KeyValuePair.Create(name, unit.Factor)))
            .ToFrozenDictionary(comparer);

    [GeneratedRegex(@"^([0-9]{1,19}(?:\.[0-9]{1,9})?)\s*([A-Za-z]*)$")]
    private static partial Regex NumberAndUnit();
}
