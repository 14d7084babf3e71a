using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Parses expiration times in the formats that users, programs and databases commonly write.</summary>
internal static partial class ExpiryTime
{
    public const string NoZone = "the expiration time has no time zone; assuming UTC";

    /// <summary>The maximum TTL that a node accepts. Values with a longer TTL are imported without one.</summary>
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromDays(36_500);

    /// <param name="field">An ISO 8601 time, or the seconds or milliseconds since 1970.</param>
    /// <param name="now">The current time.</param>
    /// <param name="remark">Set if the time has no zone.</param>
    /// <returns>The time; null if the value never expires.</returns>
    /// <exception cref="FormatException">The text is not a time, or is ambiguous.</exception>
    public static DateTimeOffset? At(Field field, DateTimeOffset now, ref string? remark)
    {
        var text = field.Text.Trim();
        // PostgreSQL's special timestamps.
        if (text is "infinity" or "-infinity")
            return text is "infinity" ? null : DateTimeOffset.UnixEpoch;
        var hasZone = true;
        var time = field.Type is FieldType.Text or FieldType.Number ? FromUnix(text) ?? FromIso(text, out hasZone) : null;
        if (time is not { } end)
            throw new FormatException($"\"{field.Name}\" is not a Unix time or a timestamp such as 2026-01-31T12:00:00Z");
        if (end - now > MaxTimeToLive)
            return null;
        if (!hasZone)
            remark = NoZone;
        return end;
    }

    /// <param name="field">The remaining seconds. As in Redis, -1 means that the value does not expire.</param>
    /// <param name="now">The current time.</param>
    /// <param name="notices">Receives a notice if the number is a Unix time, as in DynamoDB, instead of a duration.</param>
    /// <returns>The time, which is null if the value never expires, and whether it was counted from now.</returns>
    /// <exception cref="FormatException">The text is not a valid TTL.</exception>
    public static (DateTimeOffset? Time, bool IsRelative) After(Field field, DateTimeOffset now, ImportNotices? notices)
    {
        if (FromUnix(field.Text.Trim()) is { } end)
        {
            notices?.Add($"\"{field.Name}\" values with 10 or 13 digits are read as Unix times, not as durations.");
            return (end - now > MaxTimeToLive ? null : end, false);
        }

        const NumberStyles Digits = NumberStyles.AllowDecimalPoint | NumberStyles.AllowLeadingSign;
        var isNumber = decimal.TryParse(field.Text.Trim(), Digits, CultureInfo.InvariantCulture, out var seconds);
        if (!isNumber || (seconds <= 0 && seconds != -1))
            throw new FormatException($"\"{field.Name}\" is not a number of seconds greater than 0; use -1 for no expiration");
        return seconds == -1 || seconds > (decimal)MaxTimeToLive.TotalSeconds
            ? (null, false)
            : (now + TimeSpan.FromSeconds((double)seconds), true);
    }

    /// <summary>Ten digits are seconds and thirteen are milliseconds. Both cover the years 2001 to 2286.</summary>
    private static DateTimeOffset? FromUnix(string text) =>
        !decimal.TryParse(text, NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out var number)
            ? null
            : number switch
            {
                >= 1e9m and < 1e10m => DateTimeOffset.FromUnixTimeMilliseconds((long)(number * 1000)),
                >= 1e12m and < 1e13m => DateTimeOffset.FromUnixTimeMilliseconds((long)number),
                _ => null,
            };

    private static DateTimeOffset? FromIso(string text, out bool hasZone)
    {
        hasZone = true;
        if (Iso8601().Match(text) is not { Success: true } match)
            return null;
        var (clock, zone) = (match.Groups["clock"].Value, match.Groups["zone"].Value);
        var offset = zone is "" or "Z" or "z" or "UTC" or "GMT" ? "+00:00"
            : zone.Length == 3 ? zone + ":00"
            : zone.Contains(':', StringComparison.Ordinal) ? zone
            : zone.Insert(3, ":");
        var whole = $"{match.Groups["day"].Value}T{(clock.Length == 0 ? "00:00" : clock)}{offset}".Replace(',', '.');
        hasZone = zone.Length > 0;
        return DateTimeOffset.TryParse(whole, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time) ? time : null;
    }

    [GeneratedRegex(@"^(?<day>\d{4}-\d\d-\d\d)([Tt ](?<clock>\d\d:\d\d(:\d\d([.,]\d+)?)?) ?(?<zone>[Zz]|UTC|GMT|[+-]\d\d(:?\d\d)?)?)?$")]
    private static partial Regex Iso8601();
}
