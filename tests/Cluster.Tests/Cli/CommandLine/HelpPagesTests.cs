using System.Text.RegularExpressions;

namespace AkkaKv.Cli.Tests;

public sealed partial class HelpPagesTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_page_should_be_short_and_narrow_and_contact_no_server(bool isTerminal)
    {
        await using var server = await FakeServer.OpenAsync();
        var setting = new CliRun.Setting
        {
            OutputIsTerminal = isTerminal,
            Environment = { [ServerSet.EnvironmentVariable] = server.Address.ToString() },
        };
        List<string[]> pages = [[]];
        for (var index = 0; index < pages.Count; index++)
        {
            var path = pages[index];
            var help = await CliRun.In(setting, [.. path, "--help"]);
            var lines = help.Text.TrimEnd().Split('\n');
            var isOverview = help.Text.Contains("<command> [options]", StringComparison.Ordinal);

            Assert.Equal((ExitCode.Success, ""), (help.ExitCode, help.Error));
            Assert.True(lines.Length <= (isOverview ? 40 : 100), help.Text);
            Assert.All(lines, line => Assert.True(line.Length <= (isOverview ? 80 : 100), line));
            if (isOverview) pages.AddRange(CommandName().Matches(help.Text).Select(name => path.Append(name.Value).ToArray()));
        }

        var paths = pages.Skip(1).Select(path => $"akkakv {string.Join(' ', path)}").Order().ToList();
        Assert.Superset(new HashSet<string> { "akkakv config", "akkakv cluster join", "akkakv cluster tail" }, paths.ToHashSet());
        var all = (await CliRun.Of("help", "all")).Text.TrimEnd().Split('\n');
        Assert.Equal(all.Select(line => line.Split("  ")[0]).Order(), paths);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Overview_should_be_the_default_and_point_to_the_exit_codes()
    {
        var overview = (await CliRun.Of("--help")).Text;
        var exitCodes = (await CliRun.Of("help", "exit-codes")).Text;

        Assert.Equal(overview, (await CliRun.Of()).Text);
        Assert.Contains("  config <PREFIX>  ", overview, StringComparison.Ordinal);
        Assert.Contains("akkakv help exit-codes", overview, StringComparison.Ordinal);
        Assert.All(Enum.GetValues<ExitCode>(), code => Assert.Matches($@"\n +{(int)code}  \w", exitCodes));
    }

    [Theory]
    [InlineData("Read and write keys:\n  put ", "help")]
    [InlineData("Apply the staged changes:\n  plan ", "help", "cluster")]
    public async Task Large_groups_should_list_every_command_under_a_task(string heading, params string[] args)
    {
        var overview = (await CliRun.Of(args)).Text;

        Assert.Contains(heading, overview, StringComparison.Ordinal);
        Assert.DoesNotContain("Other commands", overview, StringComparison.Ordinal);
    }

    /// <summary>A name at the start of a line, or in a list of names.</summary>
    [GeneratedRegex(@"(?<=\n +|\n +(Also:|[a-z-]+,)( [a-z-]+,)* )[a-z][a-z-]*")]
    private static partial Regex CommandName();
}
