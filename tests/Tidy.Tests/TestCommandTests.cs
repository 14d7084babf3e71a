using System.Text.RegularExpressions;

namespace AkkaKv.Tidy.Tests;

/// <summary>Keeps the documented test commands, the scripts and the workflows in agreement.</summary>
public partial class TestCommandTests
{
    [Fact]
    public void Ci_should_run_the_test_command_of_the_readme_verbatim_and_build_nothing_before_it()
    {
        var documented = LinesOf("README.md").First(line => line.StartsWith("dotnet test", StringComparison.Ordinal)).Split('#')[0].Trim();

        var first = LinesOf(".ci/common").Concat(LinesOf(".ci/run")).Where(line => !line.StartsWith('#')).First(BuildCommand().IsMatch);

        Assert.Equal($"step {documented}", first);
    }

    [Fact]
    public void Soak_script_should_set_every_documented_size()
    {
        var script = LinesOf(".ci/soak").ToList();
        var rows = LinesOf("docs/contributing.md").Select(line => SizeRow().Match(line)).Where(row => row.Success).ToList();

        Assert.NotEmpty(rows);
        Violations.AssertNone(rows.Where(row => !script.Exists(line => Sets(line, row.Groups))).Select(row => row.Value));

        // A test of the Soak category needs only its variable. Any other test must also be selected by name.
        static bool Sets(string line, GroupCollection row) =>
            line.Contains($"{row["variable"]}=$(size ", StringComparison.Ordinal)
            || Regex.IsMatch(line, $@"^randomized {row["variable"]} \d+ {row["size"]} {row["project"]} {Regex.Escape(row["filter"].Value)}$");
    }

    [Theory]
    [InlineData("ci.yml", "  pull_request:", "bash .ci/run")]
    [InlineData("soak.yml", "  schedule:", "bash .ci/soak")]
    public void Workflow_should_call_its_script(string workflow, string trigger, string command)
    {
        var text = File.ReadAllText(Path.Combine(Repository.Root, ".github", "workflows", workflow));

        Assert.Contains(trigger, text, StringComparison.Ordinal);
        Assert.Contains(command, text, StringComparison.Ordinal);
    }

    private static IEnumerable<string> LinesOf(string file) => File.ReadLines(Path.Combine(Repository.Root, file)).Select(line => line.Trim());

    [GeneratedRegex(@"\bdotnet (build|msbuild|pack|publish|restore|run|test)\b")]
    private static partial Regex BuildCommand();

    [GeneratedRegex(@"`(?<variable>AKKAKV_\w+)=(?<size>\d+)` \| (?<project>\w+) \| `(?<filter>[\w.]+)`")]
    private static partial Regex SizeRow();
}
