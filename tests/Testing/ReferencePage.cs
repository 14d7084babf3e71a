using System.Text.RegularExpressions;
using Xunit;

namespace AkkaKv.Testing;

/// <summary>A page of the manual whose sections between <c>generated</c> comments come from the code.</summary>
public static partial class ReferencePage
{
    /// <summary>Fails if a generated section is outdated. With <c>AKKAKV_WRITE_DOCS=1</c>, rewrites the page instead.</summary>
    /// <param name="name">The file name in <c>docs/reference</c>.</param>
    /// <param name="generate">Returns the lines of a section, given the words that follow <c>generated</c> in its comment.</param>
    public static void AssertCurrent(string name, Func<string[], IEnumerable<string>> generate)
    {
        var path = Path.Combine(Command.Repository, "docs", "reference", name);
        var page = File.ReadAllText(path).ReplaceLineEndings("\n");
        Assert.Matches(Section(), page);
        var current = Section().Replace(page, section =>
        {
            var lines = generate(section.Groups["words"].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries));
            return $"{section.Groups["start"].Value}\n\n{string.Join('\n', lines).Trim()}\n\n<!-- end -->";
        });

        if (Environment.GetEnvironmentVariable("AKKAKV_WRITE_DOCS") == "1") File.WriteAllText(path, current);
        else Assert.True(page == current, $"docs/reference/{name} is outdated. Run this test with AKKAKV_WRITE_DOCS=1, and commit the page.");
    }

    public static IEnumerable<string> Table(string[] headings, IEnumerable<string[]> rows) =>
        rows.Prepend([.. headings.Select(_ => "---")]).Prepend(headings)
            .Select(cells => $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", "\\|", StringComparison.Ordinal)))} |");

    [GeneratedRegex("(?<start><!-- generated(?<words>[^>]*) -->).*?<!-- end -->", RegexOptions.Singleline)]
    private static partial Regex Section();
}
