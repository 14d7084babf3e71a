using System.Text.RegularExpressions;

namespace AkkaKv.Benchmarks;

/// <summary>The part of a suite's JSON file that the manual shows.</summary>
internal sealed record SuiteResult(IReadOnlyList<string> Systems, IReadOnlyList<ReportRow> Rows);

/// <summary>A page of the manual that names its own measurements.</summary>
/// <remarks>
/// A comment <c>rows: PATTERN</c> marks a table. It has the results of the nearest preceding <c>bench</c> command for which "TABLE: WORKLOAD"
/// matches the pattern. A comment <c>machine</c> marks the description of the run. Both extend to the next blank line.
/// </remarks>
internal sealed partial class BenchmarkPage(string text)
{
    /// <summary>The arguments of each command that has a table.</summary>
    public IReadOnlyList<string> Commands => [.. Table().Matches(text).Select(CommandBefore).Distinct()];

    public static IEnumerable<string> WordsOf(string command) => Word().Matches(command).Select(word => word.Value.Trim('"'));

    /// <summary>Returns the page with new tables.</summary>
    public string Fill(string machine, IReadOnlyDictionary<string, SuiteResult> results)
    {
        var filled = Table().Replace(
            text, table => table.Groups["marker"].Value + MarkdownTable.Of(results[CommandBefore(table)], table.Groups["pattern"].Value));
        return Description().Replace(filled, _ => $"<!-- machine -->\n{machine}\n");
    }

    private string CommandBefore(Match table) =>
        Command().Matches(text[..table.Index])[^1].Groups[1].Value.Replace("\\\n", "", StringComparison.Ordinal);

    [GeneratedRegex(@"^bench ((?:.*\\\n)*.*)", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex(@"(?<marker><!-- rows: (?<pattern>.+) -->\n)(?:.+\n)*")]
    private static partial Regex Table();

    [GeneratedRegex(@"<!-- machine -->\n(?:.+\n)*")]
    private static partial Regex Description();

    [GeneratedRegex(@"""[^""]*""|\S+")]
    private static partial Regex Word();
}
