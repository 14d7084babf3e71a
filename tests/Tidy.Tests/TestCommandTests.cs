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
    public void Every_simulation_should_be_listed_under_the_name_that_its_failure_prints()
    {
        var filters = Repository.Rows(".ci/simulations").ToDictionary(row => row[0], row => row[2].Split('.'));
        var runs = Repository.Files("tests/Simulation.Tests", ".cs").SelectMany(path => SimulationRun().Matches(File.ReadAllText(path))
            .Select(run => (Name: run.Groups[1].Value, Class: Path.GetFileNameWithoutExtension(path)))).ToList();

        Assert.NotEmpty(runs);
        Violations.AssertNone(runs.Where(run => filters.GetValueOrDefault(run.Name)?.Contains(run.Class) != true).Select(run => $"{run}"));
    }

    [Fact]
    public void Every_quick_test_should_name_a_test_class()
    {
        var classes = Repository.Files("tests", ".cs").Select(Path.GetFileNameWithoutExtension).ToHashSet();
        var entries = Repository.Rows(".ci/quick-tests").Select(row => row[0]).ToList();

        Assert.NotEmpty(entries);
        Violations.AssertNone(entries.Where(entry => !classes.Contains(entry.TrimStart('.').Split('.')[0])));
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

    [GeneratedRegex(@"Seeds\.Run\(\s*output, ""([^""]+)""")]
    private static partial Regex SimulationRun();
}
