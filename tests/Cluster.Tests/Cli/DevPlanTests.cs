using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Configuration;

namespace AkkaKv.Cli.Tests;

public sealed class DevPlanTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(2, 2, 2)]
    [InlineData(3, 3, 2)]
    [InlineData(5, 3, 2)]
    public void DevPlan_should_write_a_configuration_for_each_node(int nodes, int replicas, int quorum)
    {
        var plan = DevPlan.Create(_folder["a \"b\\ü"], nodes, httpPort: 8081, remotePort: 4053);
        var last = plan.Nodes[^1];

        var config = ConfigurationFactory.ParseString(plan.ConfigOf(last)).GetConfig("akkakv");
        Assert.Equal(25.0 / nodes, double.Parse(config.GetString("memory").TrimEnd('%'), CultureInfo.InvariantCulture), tolerance: 0.01);

        Assert.Equal($"n{nodes}", config.GetString("node.name"));
        Assert.Equal(Path.Combine(_folder["a \"b\\ü"], $"n{nodes}", "data"), config.GetString("node.data-directory"));
        Assert.Equal((8080 + nodes, 4052 + nodes), (config.GetInt("http.port"), config.GetInt("remote.port")));
        Assert.Equal(Enumerable.Range(4053, nodes).Select(port => $"127.0.0.1:{port}"), config.GetStringList("cluster.seed-nodes"));
        Assert.Equal((nodes, replicas), (config.GetInt("cluster.expect"), config.GetInt("cluster.replicas")));
        Assert.Equal((quorum, quorum), (config.GetInt("cluster.write-quorum"), config.GetInt("cluster.read-quorum")));
        Assert.Equal(9109 + nodes, ConfigurationFactory.ParseString(plan.ConfigOf(last)).GetInt("petabridge.cmd.port"));
    }

    [Fact]
    public void Data_centers_should_get_three_nodes_each_and_be_kept_for_later_runs()
    {
        var first = DevPlan.Create(_folder.Path, null, 8081, 4053, dataCenters: DevDataCenters.Parse("east,west"));
        foreach (var node in first.Nodes) Directory.CreateDirectory(node.DataDirectory);
        DevDataCenters.Save(first);

        var later = DevPlan.Create(_folder.Path, null, 8081, 4053);

        Assert.Equal(
            ["n2", "n4", "n6"],
            later.Nodes.Where(node => later.ConfigOf(node).Contains("data-center = \"west\"", StringComparison.Ordinal)).Select(node => node.Name));
        Assert.Throws<CliException>(() => DevPlan.Create(_folder.Path, null, 8081, 4053, dataCenters: ["north", "south"]));
    }

    [Theory]
    [InlineData("2", 6)]
    [InlineData("east,east", 6)]
    [InlineData("east,", 6)]
    [InlineData("east,west", 1)]
    public void Invalid_data_centers_should_be_rejected(string names, int nodes) =>
        Assert.Throws<CliException>(() => DevPlan.Create(_folder.Path, nodes, 8081, 4053, dataCenters: DevDataCenters.Parse(names)));

    [Fact]
    public async Task Dev_should_say_which_port_is_in_use()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;

        var run = await CliRun.Of(
            "dev", "--nodes", "1", "--data", _folder.Path, "--http-port", $"{port}", "--remote-port", $"{FreePort()}");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.StartsWith($"akkakv: Port {port}, the HTTP port of n1, is in use.", run.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public void Dev_should_reject_a_folder_that_holds_a_cluster_of_another_size()
    {
        for (var node = 1; node <= 3; node++)
            Directory.CreateDirectory(_folder[Path.Combine($"n{node}", "data")]);

        var exception = Assert.Throws<CliException>(() => DevPreflight.Run(DevPlan.Create(_folder.Path, 2, FreePort(), FreePort())));

        Assert.Contains("contains a cluster of 3 nodes, not 2", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 4)]
    [InlineData(3, 3)]
    [InlineData(5, 5)]
    public void Dev_should_start_the_nodes_that_the_folder_holds(int? asked, int started)
    {
        var (http, akka) = Cluster.Tests.DevPorts.Find(5);
        foreach (var node in DevPlan.Create(_folder.Path, 4, http, akka).Nodes)
        {
            Directory.CreateDirectory(node.DataDirectory);
            File.WriteAllText(Path.Combine(node.DataDirectory, "ring"), "");
            if (node.Name == "n4") File.WriteAllText(Path.Combine(node.DataDirectory, "retired"), "");
        }

        var plan = DevPlan.Create(_folder.Path, asked, http, akka);
        DevPreflight.Run(plan);

        Assert.Equal(started, plan.Nodes.Count);
        Assert.Equal(started > 3, ConfigurationFactory.ParseString(plan.ConfigOf(plan.Nodes[0])).GetBoolean("akkakv.cluster.auto-commit"));
    }

    [Fact]
    public void Dev_should_reject_a_folder_that_cannot_be_written()
    {
        var file = _folder.Write("file", "");

        var exception = Assert.Throws<CliException>(() => DevPreflight.Run(DevPlan.Create(file, 1, FreePort(), FreePort())));

        Assert.Contains("cannot be written", exception.Message, StringComparison.Ordinal);
    }

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
