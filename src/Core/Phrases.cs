using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>Formats counts and lists for messages.</summary>
internal static class Phrases
{
    /// <summary>Returns "1 key" or "2,000 keys". The noun must have a regular plural.</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Returns "a", "a and b", or "a, b and c".</summary>
    public static string List(IEnumerable<string> items)
    {
        var all = items.ToArray();
        return all.Length < 2 ? string.Concat(all) : $"{string.Join(", ", all[..^1])} and {all[^1]}";
    }
}
