using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Parses the arguments of an index, and describes indexes.</summary>
internal static class IndexText
{
    public static IEnumerable<string> Describe(ClusterStatus status)
    {
        foreach (var index in status.Indexes ?? [])
        {
            var keys = index.Prefix.Length == 0 ? "all keys" : $"'{ReadableText.Of(index.Prefix)}'";
            var state = index.IsReady ? "is ready" : FormattableString.Invariant($"is {Math.Floor(100 * index.Progress)}% built");
            yield return $"The index {ReadableText.Of(index.Name)} of {ReadableText.Of(index.Path)} in {keys} {state}, "
                + $"and has {Units.Bytes(index.Bytes)} in tables on the reachable nodes";
        }
    }

    public static string QueryOf(string name, string prefix, string? path)
    {
        var named = $"name={Uri.EscapeDataString(name)}";
        if (path is not null) return $"{named}&prefix={Uri.EscapeDataString(prefix)}&path={Uri.EscapeDataString(path)}";
        return prefix == "none"
            ? $"{named}&path=none"
            : throw CliException.Usage(
                "The path is missing. Put it in single quotes, such as '$.customer.id'. "
                + "To drop an index, run `akkakv cluster index NAME none`.");
    }
}
