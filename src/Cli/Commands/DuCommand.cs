using System.CommandLine;
using System.Globalization;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv du</c>: shows what is stored under a prefix.</summary>
internal static class DuCommand
{
    public static Command Create(Terminal terminal)
    {
        var prefix = new Argument<string>("PREFIX")
        {
            Description = "The key prefix, matched literally [default: all keys]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var delimiters = new Option<string>("--delimiters")
        {
            Description = "The characters that end a child prefix",
            HelpName = "TEXT",
            DefaultValueFactory = _ => "/:",
        };
        var limit = IntegerOption.Create("--limit", "The number of children to print", 1, 100, 20);
        var command = new Command("du", "Show the keys and bytes per prefix. Large data sets are sampled for about a second.")
        {
            prefix, delimiters, limit,
        };
        return AdminQuery.Of<PrefixSizesResponse>(
            command, terminal, TimeSpan.FromSeconds(30), (parsed, _) => Task.FromResult(Request(parsed)),
            (parsed, sizes, _) => Print(sizes, parsed.GetValue(limit), terminal));

        KvRequest Request(ParseResult parsed)
        {
            var bytes = Encoding.UTF8.GetBytes(parsed.GetValue(prefix) ?? "");
            Wildcards.Warn(bytes, terminal, "`akkakv du` covers every key that begins with PREFIX.");
            var ends = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(delimiters));
            var query = $"prefix={KvRequest.PercentEncode(bytes)}&delimiters={KvRequest.PercentEncode(ends)}";
            return KvRequest.Admin($"sizes?{query}") with { IsSlow = true };
        }
    }

    private static void Print(PrefixSizesResponse sizes, int limit, Terminal terminal)
    {
        var shown = sizes.Children.Take(limit).ToList();
        terminal.WriteLine($"{"Size",9} {"+/-",5} {"Share",6} {"Keys",14}  Prefix");
        foreach (var child in shown)
        {
            var margin = child.MarginBytes == 0 ? "" : Percent(child.MarginBytes, child.Bytes);
            Row(child.Bytes, margin, child.Keys, FieldText.Of(ApiJson.BytesOf(child.Prefix, child.Prefix64)));
        }

        // Each child is rounded down by less than a byte.
        var otherBytes = sizes.Bytes - shown.Sum(child => child.Bytes);
        if (otherBytes > shown.Count) Row(otherBytes, "", Math.Max(0, sizes.Keys - shown.Sum(child => child.Keys)), "(smaller children)");
        Row(sizes.Bytes, "", sizes.Keys, "(total)");
        if (sizes.InternalBytes > 0) terminal.WriteLine($"Internal keys take another {Units.Bytes(sizes.InternalBytes)}.");
        var method = sizes.SampledShare < 1 ? FormattableString.Invariant($", from a sample of {100 * sizes.SampledShare:G3}%") : "";
        terminal.WriteLine($"Sizes are for one replica, before compression{method}.");
        if (sizes.MissingPartitions == 0) return;
        terminal.Error.WriteLine(
            $"Warning: {sizes.MissingPartitions} partitions are not included, because no owner reported them. Run `akkakv status`.");

        void Row(long bytes, string margin, long keys, string name) => terminal.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{Units.Bytes(bytes),9} {margin,5} {Percent(bytes, sizes.Bytes),6} {keys,14:N0}  {name}"));
    }

    private static string Percent(long part, long whole) =>
        ((double)part / Math.Max(1, whole)).ToString("0%", CultureInfo.InvariantCulture);
}
