using System.Globalization;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs stations of <c>akkakv tour</c> non-interactively.</summary>
[Soak("tools")]
public sealed class TourTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    [Fact]
    public async Task Stations_should_run_and_clean_up()
    {
        var folders = Folders();
        var ports = ProcessCluster.FreePorts(16);
        await using var tour = AkkaKvProcess.Start(
            "tour", "ring", "partition", "clocks", "datacenter", "--http-port", Text(ports[0]), "--remote-port", Text(ports[8]));
        string[] shown =
        [
            "partition replicas will move", "from n3 alone", "The network partition has healed.", "from n3 alone", "[n1,",
            "Data center failure", "All replicas are in sync.", "written without west",
        ];
        foreach (var line in shown) await tour.WaitForLineAsync(line, Limit);
        Assert.Equal(0, await tour.WaitForExitAsync(Limit));
        Assert.True(tour.Log.Contains("The key is strong", StringComparison.Ordinal), tour.Log);
        Assert.DoesNotContain("out of sync", tour.Log, StringComparison.Ordinal);
        Assert.Subset(folders, Folders());
    }

    private static HashSet<string> Folders() => [.. Directory.EnumerateDirectories(Path.GetTempPath(), "akkakv-tour-*")];

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
