using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary>Commands with a server that belongs to another cluster, or runs an unsupported release.</summary>
public sealed class ClusterPinTests
{
    [Fact]
    public async Task Command_should_use_only_the_named_cluster()
    {
        await using var foreign = await OpenForeignAsync();
        await using var own = await FakeServer.OpenAsync();
        var setting = new CliRun.Setting { Environment = { ["AKKAKV_CLUSTER_ID"] = own.ClusterId.ToString() } };

        var put = await CliRun.In(setting, "put", "k", "v", "--server", $"{foreign.Address},{own.Address}");

        Assert.Equal(ExitCode.Success, put.ExitCode);
        Assert.Equal(own.ClusterId.ToString(), Assert.Single(own.Seen).Headers[FakeServer.ClusterHeader]);
    }

    [Fact]
    public async Task Command_should_fail_if_no_server_belongs_to_the_named_cluster()
    {
        await using var foreign = await OpenForeignAsync();

        var put = await CliRun.Of("put", "k", "v", "--server", $"{foreign.Address}", "--cluster-id", $"{Guid.NewGuid()}");
        var typo = await CliRun.Of("put", "k", "v", "--server", $"{foreign.Address}", "--cluster-id", "production");

        Assert.Equal((ExitCode.Failed, ExitCode.Usage), (put.ExitCode, typo.ExitCode));
        Assert.Contains(foreign.ClusterId.ToString(), put.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failover_should_skip_the_server_of_a_minority_cluster()
    {
        await using var first = await FakeServer.OpenAsync();
        await using var foreign = await OpenForeignAsync();
        await using var third = await FakeServer.OpenAsync();
        first.FailFirst(context =>
        {
            context.Response.Headers[FakeServer.ClusterHeader] = first.ClusterId.ToString();
            return FakeServer.Answer(503, "NotReady")(context);
        });

        var put = await CliRun.Of("put", "k", "v", "--server", $"{first.Address},{foreign.Address},{third.Address}");

        Assert.Equal(ExitCode.Success, put.ExitCode);
        Assert.Single(third.Seen);
    }

    [Theory]
    [InlineData(false, "status")]
    [InlineData(false, "get", "k")]
    [InlineData(true, "put", "k", "v")]
    public async Task Release_before_the_previous_one_should_be_rejected(bool isWrite, params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();
        server.SendsClusterHeader = false;
        server.FailFirst(context => context.Response.WriteAsync("{}"));

        var run = await CliRun.Of([.. args, "--server", $"{server.Address}"]);

        Assert.Equal((ExitCode.Failed, ""), (run.ExitCode, run.Text));
        Assert.Contains($"{server.Address.Authority} runs a release before 0.5.0", run.Error, StringComparison.Ordinal);
        Assert.Contains("Upgrade the cluster", run.Error, StringComparison.Ordinal);
        Assert.Equal(isWrite, run.Error.Contains("may have executed", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Supported_release_should_get_a_second_request_only_if_a_response_lacks_the_header(bool hasHeader, int queries)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, context) =>
        {
            if (!hasHeader) context.Response.Headers.Remove(FakeServer.ClusterHeader);
            return Task.FromResult(false);
        };

        var put = await CliRun.Of("put", "k", "v", "--server", $"{server.Address}");

        Assert.Equal((ExitCode.Success, queries), (put.ExitCode, server.ClusterQueries));
    }

    /// <summary>Like a node, it rejects the requests that name another cluster.</summary>
    private static async Task<FakeServer> OpenForeignAsync()
    {
        var server = await FakeServer.OpenAsync();
        server.ClusterId = Guid.NewGuid();
        server.Script = async (request, context) =>
        {
            if (request.Headers[FakeServer.ClusterHeader] == "*") return false;
            context.Response.Headers[FakeServer.ClusterHeader] = server.ClusterId.ToString();
            await FakeServer.Answer(StatusCodes.Status421MisdirectedRequest, "WrongCluster")(context);
            return true;
        };
        return server;
    }
}
