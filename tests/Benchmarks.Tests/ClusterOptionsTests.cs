namespace AkkaKv.Benchmarks.Tests;

public class ClusterOptionsTests
{
    [Fact]
    public void Overload_should_be_shorter_than_the_suite_and_quick_shorter_still()
    {
        Assert.Equal((20.0, 1), Of("--overload"));
        Assert.Equal((1.0, 1), Of("--overload", "--quick"));
        Assert.Equal((5.0, 2), Of("--hot-key", "--seconds", "5", "--rounds", "2"));
        Assert.Equal((60.0, 3), Of());

        static (double, int) Of(params string[] args) => ClusterOptions.Parse(args) is var options ? (options.Seconds, options.Rounds) : default;
    }

    [Fact]
    public void Overload_and_hot_key_should_not_run_together() =>
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--overload", "--hot-key"]));

    [Theory]
    [InlineData("0")]
    [InlineData("-1")]
    public void Deadline_should_be_above_zero(string seconds) =>
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--overload", "--deadline", seconds]));

    [Fact]
    public void Deadline_should_be_a_second_unless_it_is_given()
    {
        Assert.Equal(TimeSpan.FromSeconds(1), ClusterOptions.Parse(["--overload"]).Deadline);
        Assert.Equal(TimeSpan.FromSeconds(2.5), ClusterOptions.Parse(["--overload", "--deadline", "2.5"]).Deadline);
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
    public void Release_should_be_rejected_if_it_is_missing_or_would_be_ignored()
    {
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--release", "missing/akkakv.dll"]));
        Assert.Throws<ArgumentException>(() => ClusterOptions.Parse(["--overload", "--release", typeof(Report).Assembly.Location]));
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

    [Fact]
    public void Peers_should_include_distributed_data() =>
        Assert.Contains(ClusterOptions.Parse(["--peers"]).Systems, system => system.Name == "Akka.DistributedData");
}
