using System.Globalization;
using System.Text.RegularExpressions;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Parses the arguments of a feed, and describes feeds.</summary>
internal static partial class FeedText
{
    public static string QueryOf(string prefix, string retention, string? size) =>
        $"prefix={Uri.EscapeDataString(prefix)}&retention={SecondsOf(retention)}" + (size is null ? "" : $"&maxBytes={BytesOf(size)}");

    public static IEnumerable<string> Describe(ClusterStatus status)
    {
        foreach (var feed in status.Feeds ?? [])
        {
            var keys = feed.Prefix.Length == 0 ? "all keys" : $"'{ReadableText.Of(feed.Prefix)}'";
            var full = feed.CoveredSeconds < feed.RetentionSeconds ? $", which covers only {Units.Seconds(feed.CoveredSeconds)}" : "";
            yield return $"The feed of {keys} keeps changes for {Units.Seconds(feed.RetentionSeconds)}; "
                + $"{status.Node} has {Units.Bytes(feed.Bytes)} of at most {Units.Bytes(feed.LimitBytes)}{full}";
            foreach (var consumer in feed.Consumers)
            {
                var lag = consumer.LagSeconds is { } seconds ? $"is {Units.Seconds(seconds)} behind" : "has no checkpoint";
                var listing = consumer.ListingRanges > 0 ? $"; {consumer.ListingRanges} of its ranges have yet to list their keys" : "";
                yield return $"  The consumer {ReadableText.Of(consumer.Name)} {lag}{listing}";
            }
        }
    }

    private static string SecondsOf(string retention) =>
        retention == "none" ? retention
        : Durations.TryParse(retention, TimeSpan.FromDays(365)) is { } time && !char.IsAsciiDigit(retention[^1])
            ? ((long)time.TotalSeconds).ToString(CultureInfo.InvariantCulture)
        : throw CliException.Usage($"'{retention}' is not a duration like 30m, 24h or 7d, at most 365d, or 'none' to drop the feed.");

    private static long BytesOf(string size)
    {
        if (Size().Match(size) is not { Success: true } match) throw CliException.Usage($"'{size}' is not a size like 500MB or 4GiB.");
        var power = "MGT".IndexOf(char.ToUpperInvariant(match.Groups[2].Value[0]), StringComparison.Ordinal) + 2;
        var unit = match.Groups[3].Success ? 1024 : 1000;
        return long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) * (long)Math.Pow(unit, power);
    }

    [GeneratedRegex("^([0-9]{1,6}) ?([MGT])(i)?B$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Size();
}
