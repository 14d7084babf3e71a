using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>
/// Backup IDs, such as <c>000042-20260102T030405Z</c>: a sequence number and the start time. The number orders a target's backups even if
/// the machines that create them have different clocks.
/// </summary>
internal static class BackupId
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    public static Comparer<string> Order { get; } = Comparer<string>.Create((left, right) =>
        SequenceOf(left).CompareTo(SequenceOf(right)) is not 0 and var order ? order : string.CompareOrdinal(left, right));

    /// <summary>Returns an ID that sorts after all of the given ones.</summary>
    public static string After(IEnumerable<string> ids, DateTimeOffset startedAt) =>
        Of(ids.Select(SequenceOf).DefaultIfEmpty().Max() + 1, startedAt);

    /// <summary>Returns an ID with the same sequence number and another time.</summary>
    public static string At(string id, DateTimeOffset startedAt) => Of(SequenceOf(id), startedAt);

    /// <summary>A valid ID is also a safe file name.</summary>
    public static bool IsValid(string id) =>
        id.Split('-') is [{ Length: >= 6 and <= 12 } sequence, { Length: 16 } time]
        && sequence.All(char.IsAsciiDigit)
        && time.All(char.IsAsciiLetterOrDigit)
        && DateTime.TryParseExact(time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _);

    /// <summary>The start time in a valid ID, rounded down to a second.</summary>
    public static DateTimeOffset TimeOf(string id) =>
        DateTimeOffset.ParseExact(id.AsSpan(id.IndexOf('-') + 1), TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);

    private static string Of(long sequence, DateTimeOffset startedAt) =>
        $"{sequence:D6}-{startedAt.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}";

    private static long SequenceOf(string id) => long.Parse(id.AsSpan(0, id.IndexOf('-')), CultureInfo.InvariantCulture);
}
