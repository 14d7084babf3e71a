using System.Net;
using AkkaKv.Testing;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using TempDirectory = AkkaKv.Node.Tests.TempDirectory;

namespace AkkaKv.Deployment.Tests;

public sealed class AspireTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    private static readonly string Executable = Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "akkakv.exe" : "akkakv");

    [ProgramFact("sh")]
    [Soak("kubernetes")]
    public async Task Application_should_start_after_the_cluster_is_ready_and_receive_its_address()
    {
        using var limit = new CancellationTokenSource(Limit);
        using var temporary = new TempDirectory();
        await using var builder = CreateBuilder();
        var kv = builder.AddAkkaKv("kv").WithCommand(Executable).WithSetting("akkakv.cluster.consistency.strong", """["orders/"]""")
            .WithEnvironment("TMPDIR", temporary.Path);
        builder.AddExecutable("shop", "sh", ".", "-c", "exec \"$0\" put greeting hello --server \"$ConnectionStrings__kv\"", Executable)
            .WithReference(kv).WaitFor(kv);
        string data;
        await using (var host = await builder.BuildAsync(limit.Token))
        {
            await host.StartAsync(limit.Token);
            var shop = await host.ResourceNotifications.WaitForResourceAsync("shop", each => each.Snapshot.ExitCode is not null, limit.Token);
            var cluster = await host.ResourceNotifications.WaitForResourceHealthyAsync("kv", limit.Token);

            Assert.Equal(0, shop.Snapshot.ExitCode);
            Assert.Equal(["kv_n1", "kv_n2", "kv_n3"], cluster.Snapshot.HealthReports.Select(report => report.Name[..5]).Order());
            await using var application = await ConnectAsync(host);
            var client = application.GetRequiredService<IAkkaKvClient>();
            Assert.Equal("hello", await client.GetValueAsync<string>("greeting"));
            using var http = host.CreateHttpClient("kv", "n3");
            Assert.Contains("orders/", await http.GetStringAsync("/cluster/status", limit.Token), StringComparison.Ordinal);
            data = Assert.Single(Directory.GetDirectories(temporary.Path, "akkakv-dev-*"));
            await host.StopAsync(limit.Token);
        }

        await Eventually.HoldsAsync(() => !Directory.Exists(data), "the cluster has deleted its data");
    }

    [Fact]
    [Soak("kubernetes")]
    public async Task Data_directory_should_keep_the_data_for_a_run_on_other_ports()
    {
        using var folder = new TempDirectory();

        await RunAsync(client => client.PutAsync("greeting", "hello"));
        await RunAsync(async client => Assert.Equal("hello", await client.GetValueAsync<string>("greeting")));

        async Task RunAsync(Func<IAkkaKvClient, Task> use)
        {
            using var limit = new CancellationTokenSource(Limit);
            await using var builder = CreateBuilder();
            builder.AddAkkaKv("kv").WithCommand(Executable).WithDataDirectory(folder["kv data"]);
            await using var host = await builder.BuildAsync(limit.Token);
            await host.StartAsync(limit.Token);
            await host.ResourceNotifications.WaitForResourceHealthyAsync("kv", limit.Token);
            await using (var application = await ConnectAsync(host)) await use(application.GetRequiredService<IAkkaKvClient>());
            await host.StopAsync(limit.Token);
        }
    }

    [Fact]
    public void Clusters_should_get_different_ports_unless_they_are_given()
    {
        using var builder = CreateBuilder();

        var ports = ((string[])["a", "b"]).SelectMany(name => PortsOf(builder.AddAkkaKv(name))).ToList();

        Assert.Equal(6, ports.Distinct().Count());
        Assert.Equal([8081, 8082], PortsOf(builder.AddAkkaKv("c", nodes: 2, httpPort: 8081)));

        static IEnumerable<int?> PortsOf(IResourceBuilder<AkkaKvResource> cluster) =>
            cluster.Resource.Annotations.OfType<EndpointAnnotation>().Select(endpoint => endpoint.Port);
    }

    [Theory]
    [InlineData(0, null, "nodes")]
    [InlineData(33, null, "nodes")]
    [InlineData(3, 0, "httpPort")]
    [InlineData(3, IPEndPoint.MaxPort - 1, "httpPort")]
    public void Invalid_size_or_port_should_be_rejected(int nodes, int? httpPort, string parameter)
    {
        using var builder = CreateBuilder();

        Assert.Throws<ArgumentOutOfRangeException>(parameter, () => builder.AddAkkaKv("kv", nodes, httpPort));
    }

    [Fact]
    public async Task Published_application_should_get_a_parameter_instead_of_a_cluster()
    {
        using var folder = new TempDirectory();
        await using var builder = CreateBuilder("--operation", "publish", "--publisher", "manifest", "--output-path", folder["manifest.json"]);
        var kv = builder.AddAkkaKv("kv").WithDataDirectory("data");
        builder.AddExecutable("shop", "shop", ".").WithReference(kv).WaitFor(kv);

        await using var host = await builder.BuildAsync();
        await host.RunAsync().WaitAsync(Limit);

        var resources = new ConfigurationBuilder().AddJsonFile(folder["manifest.json"]).Build().GetSection("resources");
        Assert.Equal("parameter.v0", resources["kv:type"]);
        Assert.Equal("{kv.connectionString}", resources["shop:env:ConnectionStrings__kv"]);
    }

    /// <summary>Aspire requires a path for its dashboard, although tests do not start it.</summary>
    private static IDistributedApplicationTestingBuilder CreateBuilder(params string[] arguments) => DistributedApplicationTestingBuilder.Create(
        [.. arguments, "DcpPublisher:DashboardPath=unused", "ASPIRE_VERSION_CHECK_DISABLED=true", "Logging:LogLevel:Default=Warning",
            // Health checks fail until the nodes have started.
            "Logging:LogLevel:Polly=None", "Logging:LogLevel:Microsoft.Extensions.Diagnostics.HealthChecks=None"]);

    /// <summary>Registers a client as an application does, with the connection string that the app host provides.</summary>
    private static async Task<ServiceProvider> ConnectAsync(DistributedApplication host)
    {
        var configuration = new ConfigurationManager
        {
            ["ConnectionStrings:kv"] = await host.GetConnectionStringAsync("kv"),
            ["AkkaKv:Client:Timeout"] = Eventually.Limit.ToString(),
        };
        return new ServiceCollection().AddSingleton<IConfiguration>(configuration).AddAkkaKvClient("kv").BuildServiceProvider();
    }
}
