namespace AkkaKv.Benchmarks.Tests;

public class ClusterOptionsTests
{
    [Fact]
    public void Faults_and_quick_should_shorten_the_default_run()
    {
        Assert.Equal((10.0, 1), Of("--faults"));
        Assert.Equal((1.0, 1), Of("--faults", "--quick"));
        Assert.Equal((5.0, 2), Of("--faults", "--seconds", "5", "--rounds", "2"));
        Assert.Equal((60.0, 3), Of());

        static (double, int) Of(params string[] args) => ClusterOptions.Parse(args) is var options ? (options.Seconds, options.Rounds) : default;
    }

    [Fact]
    public void Release_should_be_a_column_with_its_own_servers_and_the_same_client()
    {
        var systems = ClusterOptions.Parse(["--systems", "AkkaKv,etcd", "--release", typeof(Report).Assembly.Location]).Systems;

        Assert.Equal(["AkkaKv", "AkkaKv release", "etcd"], systems.Select(system => system.Name));
        Assert.NotEqual(systems[0].Servers, systems[1].Servers);
        Assert.Equal(systems[0].ConnectAsync, systems[1].ConnectAsync);
    }

    [Fact]
    public void Release_should_be_rejected_if_it_is_missing()
    {
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--release", "missing/akkakv.dll"]));
    }

    [Fact]
    public void Release_columns_should_require_the_release_and_replace_its_default_column()
    {
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--systems", "AkkaKv release HTTP"]));

        var options = ClusterOptions.Parse(
            ["--systems", "AkkaKv strong,AkkaKv release strong", "--release", typeof(Report).Assembly.Location]);

        Assert.Equal(["AkkaKv strong", "AkkaKv release strong"], options.Systems.Select(system => system.Name));
    }

    [Fact]
    public void Only_should_limit_a_workload_to_the_systems_that_it_names()
    {
        var options = ClusterOptions.Parse(["--systems", "AkkaKv,etcd", "--only", "synced writes, 64", "--only", "ycsb*64 in@etcd"]);

        Assert.Equal(["synced writes, 64 in flight"], WorkloadsOf(options.Systems[0]));
        Assert.Equal(
            ["synced writes, 64 in flight", "YCSB A, 64 in flight", "YCSB B, 64 in flight", "YCSB C, 64 in flight"],
            WorkloadsOf(options.Systems[1]));

        IEnumerable<string> WorkloadsOf(ClusterSystem system) =>
            options.Workloads.Where(workload => options.Runs(system, workload)).Select(workload => workload.Name);
    }

    [Theory]
    [InlineData("YCSB D")]
    [InlineData("YCSB@Valkey")]
    public void Only_should_be_rejected_if_it_selects_nothing(string filter) =>
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--only", "synced", "--only", filter]));

    [Fact]
    public void Faults_should_accept_only_clients_that_fail_over()
    {
        Assert.Equal(["AkkaKv", "etcd"], ClusterOptions.Parse(["--faults"]).Systems.Select(system => system.Name));
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--faults", "--systems", "AkkaKv HTTP"]));
    }

    [Fact]
    public void Peers_should_include_strong_keys() =>
        Assert.Contains(ClusterOptions.Parse(["--peers"]).Systems, system => system.Name == "AkkaKv strong");
}
