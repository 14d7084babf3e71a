using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>A parsed time. If the text lacks a time zone or a time of day, <paramref name="Time"/> assumes UTC or midnight.</summary>
internal readonly record struct ParsedTime(DateTimeOffset Time, bool HasZone = true, bool HasTimeOfDay = true);

/// <summary>Parses a point in time as common tools print it. Every option and field that takes a time uses this parser.</summary>
/// <remarks>
/// The time of day is easy to recognize, so it divides the text. The date precedes it. The zone follows it, and so does the year in the
/// formats of <c>date</c> and git.
/// </remarks>
internal static partial class TimeText
{
    private const string Unknown = "it is not a known format of a date and time";

    /// <exception cref="FormatException">The text is not a time, or is ambiguous. The message is a clause that says why.</exception>
    public static ParsedTime Parse(string text)
    {
        // Some locales print a narrow no-break space before AM or PM, and a typographic minus sign.
        text = Spaces().Replace(text, " ").Replace('\u2212', '-').Trim(' ', '"', '\'');
        if (UnixTime().Match(text) is { Success: true } unix) return new ParsedTime(FromUnix(unix.Groups["number"].Value));
        try
        {
            return FromCalendar(Extend(Remarks().Replace(text, "")));
        }
        catch (ArgumentOutOfRangeException exception)
        {
            throw new FormatException("that date, time or offset does not exist", exception);
        }
    }

    /// <summary>The number of digits gives the unit. Each unit covers the years 2001 to 2286.</summary>
    private static DateTimeOffset FromUnix(string text)
    {
        const NumberStyles Styles = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        var isNumber = decimal.TryParse(text.Replace(',', '.'), Styles, CultureInfo.InvariantCulture, out var number);
        for (var unitsPerSecond = 1m; isNumber && unitsPerSecond <= 1e9m; unitsPerSecond *= 1000)
        {
            var seconds = number / unitsPerSecond;
            if (seconds is >= 1e9m and < 1e10m) return DateTimeOffset.UnixEpoch.AddTicks((long)(seconds * TimeSpan.TicksPerSecond));
        }

        throw new FormatException("the unit of the number is unknown; a Unix time has 10 digits in seconds, or 13 in milliseconds");
    }

    /// <summary>Rewrites ISO 8601's basic format, and its hours without minutes, in the extended format.</summary>
    private static string Extend(string text)
    {
        if (BasicFormat().Match(text) is not { Success: true } match) return text;
        string Part(string name) => match.Groups[name].Success ? match.Groups[name].Value : "00";
        return $"{Part("date")} {Part("hour")}:{Part("minute")}:{Part("second")}{Part("rest")}";
    }

    private static ParsedTime FromCalendar(string text)
    {
        if (TimeOfDay().Match(text) is not { Success: true } clock)
            return new ParsedTime(new DateTimeOffset(DateText.Parse(text), TimeSpan.Zero), HasZone: false, HasTimeOfDay: false);

        var suffix = Suffix().Match(text[(clock.Index + clock.Length)..]);
        if (!suffix.Success) throw new FormatException(Unknown);
        var local = DateText.Parse($"{text[..clock.Index]} {suffix.Groups["year"].Value}") + TimeOf(clock);
        var offsets = suffix.Groups["offset"].Captures.Select(offset => OffsetOf(offset.Value)).Distinct().ToList();
        if (offsets.Count > 1) throw new FormatException("it has two different offsets");

        // An offset settles what a name such as IST means.
        if (offsets is [var only]) return new ParsedTime(new DateTimeOffset(local, only));
        return suffix.Groups["zone"].Captures switch
        {
            [] => new ParsedTime(new DateTimeOffset(local, TimeSpan.Zero), HasZone: false),
            [var zone] => new ParsedTime(new DateTimeOffset(local, ZoneNames.OffsetOf(zone.Value, local))),
            _ => throw new FormatException(Unknown),
        };
    }

    private static TimeSpan TimeOf(Match clock)
    {
        var hour = Number(clock.Groups["hour"].Value);
        var minute = Number(clock.Groups["minute"].Value);
        var second = Number(clock.Groups["second"].Value);
        var ticks = Number(clock.Groups["fraction"].Value.PadRight(7, '0')[..7]);
        if (clock.Groups["half"] is { Success: true } half)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(hour, 12);
            hour = (hour % 12) + (half.Value is "P" or "p" ? 12 : 0);
        }

        return new TimeOnly(hour, minute, second).ToTimeSpan() + TimeSpan.FromTicks(ticks);
    }

    private static TimeSpan OffsetOf(string text)
    {
        var digits = text[1..].Replace(":", "", StringComparison.Ordinal);
        var hours = Number(digits.Length <= 2 ? digits : digits[..^2]);
        var minutes = digits.Length <= 2 ? 0 : Number(digits[^2..]);
        var offset = new TimeOnly(hours, minutes).ToTimeSpan();
        return text[0] == '-' ? -offset : offset;
    }

    private static int Number(string digits) => digits.Length == 0 ? 0 : int.Parse(digits, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    /// <summary>A number, also in the forms of GNU date, git and Microsoft's JSON. An offset does not change a Unix time.</summary>
    [GeneratedRegex(@"^(@?(?<number>[0-9]+([.,][0-9]+)?([Ee]\+?[0-9]+)?)|@?(?<number>[0-9]{10}) [+-][0-9]{4}"
        + @"|\\?/Date\((?<number>[0-9]{13})([+-][0-9]{4})?\)\\?/)$")]
    private static partial Regex UnixTime();

    /// <summary>The sequence number of a backup ID, Go's monotonic clock reading, and JavaScript's long name of the zone.</summary>
    [GeneratedRegex(@"^[0-9]{6,12}-(?=[0-9]{8}T)| m=[+-][0-9.]+$|(?<=([0-9]{4}|GMT)) \([^()]*\)$")]
    private static partial Regex Remarks();

    [GeneratedRegex(@"^((?<date>[0-9W-]{7,10})[Tt]|(?<date>[0-9]{8}) ?(?=[0-9]{6}))"
        + @"(?<hour>[0-9]{2})((?<minute>[0-9]{2})(?<second>[0-9]{2})?)?(?<rest>((?(second)[.,][0-9]+))?([ Zz+-].*)?)$")]
    private static partial Regex BasicFormat();

    [GeneratedRegex(@"(?<![0-9+-])(?<hour>[0-9]{1,2}):(?<minute>[0-9]{2})(:(?<second>[0-9]{2})([.,](?<fraction>[0-9]+))?)?(?![0-9])"
        + @"( ?(?<half>[AaPp])\.?[Mm]\.?(?![A-Za-z]))?")]
    private static partial Regex TimeOfDay();

    [GeneratedRegex(@"^([ ,]*(?>(?<offset>[+-][0-9]{1,2}(:?[0-9]{2})?)(?![0-9])|(?<year>[0-9]{4})(?![0-9])"
        + @"|\[?(?<zone>[A-Za-z]+(/[A-Za-z0-9_+-]+)*)\]?)){0,4}$")]
    private static partial Regex Suffix();
}
