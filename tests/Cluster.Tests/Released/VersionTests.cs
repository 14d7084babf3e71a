using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>NuGet caches packages by version, so a build with the version of a release would never replace that release.</summary>
public sealed partial class VersionTests
{
    private static readonly Version Current = Version.Parse(typeof(AkkaKvNode).Assembly.GetName().Version!.ToString(3));

    /// <summary>The latest one is first.</summary>
    private static readonly MatchCollection Releases =
        ReleaseRow().Matches(File.ReadAllText(Path.Combine(Command.Repository, "docs", "changelog.md")));

    [Fact]
    public void Version_should_exceed_that_of_every_release()
    {
        Assert.StartsWith(Releases[0].Groups["commit"].Value, ReleasedBuild.Latest, StringComparison.Ordinal);
        Assert.All(Releases, release => Assert.True(
            Current > Version.Parse(release.Groups["version"].Value), $"Raise the version in Directory.Build.props above {release.Value}."));
    }

    [Fact]
    public void Build_should_work_with_the_latest_release_and_with_no_earlier_one()
    {
        Assert.Equal(Releases[0].Groups["version"].Value, ClusterVersions.NameOf(ClusterVersions.Minimum));
        Assert.Equal(Current.ToString(), ClusterVersions.NameOf(ClusterVersions.Current));
    }

    [Fact]
    public void No_code_should_outlive_the_release_that_needs_it()
    {
        Assert.All(VersionGate.All, gate => Assert.True(
            gate.Version > ClusterVersions.Minimum, $"The gate {gate.Name} is always open. Delete it, and the code for a closed one."));
        Assert.True(PreviousRelease.Version == ClusterVersions.Minimum, $"Delete {nameof(PreviousRelease)}, and the code that uses it.");
    }

    [GeneratedRegex(@"^\| (?<version>\d+\.\d+\.\d+)[^|]*\| `(?<commit>[0-9a-f]{7,})` \|$", RegexOptions.Multiline)]
    private static partial Regex ReleaseRow();
}
