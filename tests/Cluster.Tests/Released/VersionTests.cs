using System.Text.RegularExpressions;
using AkkaKv.Node;

namespace AkkaKv.Cluster.Tests;

/// <summary>NuGet caches packages by version, so a build with the version of a release would never replace that release.</summary>
public sealed partial class VersionTests
{
    private static readonly Version Current = Version.Parse(typeof(AkkaKvNode).Assembly.GetName().Version!.ToString(3));

    [Fact]
    public void Version_should_exceed_that_of_every_release()
    {
        var releases = ReleaseRow().Matches(File.ReadAllText(Path.Combine(Command.Repository, "docs", "changelog.md")));

        Assert.Equal(ReleasedBuild.All.Select(commit => commit[..7]), releases.Select(release => release.Groups["commit"].Value[..7]).Reverse());
        Assert.All(releases, release => Assert.True(
            Current > Version.Parse(release.Groups["version"].Value), $"Raise the version in Directory.Build.props above {release.Value}."));
    }

    [Fact]
    public void Upgrade_levels_should_ascend_to_at_most_this_version()
    {
        Assert.Equal(UpgradeLevel.All.ToList(), UpgradeLevel.All.OrderBy(level => level.Feature));
        Assert.Equal(UpgradeLevel.All.ToList(), UpgradeLevel.All.OrderBy(level => Version.Parse(level.Version)));
        Assert.InRange(Version.Parse(UpgradeLevel.Latest.Version), new Version(0, 3, 0), Current);
    }

    [GeneratedRegex(@"^\| (?<version>\d+\.\d+\.\d+)[^|]*\| `(?<commit>[0-9a-f]{7,})` \|$", RegexOptions.Multiline)]
    private static partial Regex ReleaseRow();
}
