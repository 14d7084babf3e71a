using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>Reads the expiration time or the TTL of a record.</summary>
internal static class ExpiryTime
{
    public const string NoZone = "the expiration time has no time zone; assuming UTC";

    /// <summary>The maximum TTL that a node accepts. Values with a longer TTL are imported without one.</summary>
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromDays(36_500);

    /// <param name="field">A time that <see cref="TimeText"/> can parse.</param>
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
        var (end, hasZone, _) = Parse(field);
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
        if (IsUnixTime(field.Text.Trim()))
        {
            var end = Parse(field).Time;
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

    private static ParsedTime Parse(Field field)
    {
        try
        {
            return field.Type is FieldType.Text or FieldType.Number
                ? TimeText.Parse(field.Text)
                : throw new FormatException("it is neither text nor a number");
        }
        catch (FormatException exception)
        {
            throw new FormatException(
                $"\"{field.Name}\" is not a Unix time or a timestamp such as 2026-01-31T12:00:00Z: {exception.Message}", exception);
        }
    }

    /// <summary>True for a number with 10 or 13 digits, which is too large to be meant as a duration.</summary>
    private static bool IsUnixTime(string text) =>
        decimal.TryParse(text, NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out var number)
        && number is (>= 1e9m and < 1e10m) or (>= 1e12m and < 1e13m);
}
