using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks the Dockerfile and compose.yaml against the node's behavior.</summary>
public sealed class ContainerTests
{
    private static Dictionary<string, object> Compose => Files.Read<Dictionary<string, object>>(Path.Combine(Files.Root, "docker", "compose.yaml"));

    private static Dictionary<object, object> Services => (Dictionary<object, object>)Compose["services"];

    [Fact]
    public void Compose_should_make_three_nodes_that_find_each_other()
    {
        Assert.Equal(["n1", "n2", "n3"], Services.Keys.Cast<string>());
        foreach (var (name, service) in Services)
        {
            var settings = SettingsOf(service);
            Assert.Equal((string)name, settings.Name);
            Assert.Equal((string)name, settings.PublicHost);
            Assert.Contains($"{name}:{settings.RemotePort}", settings.Cluster.SeedNodes);
            Assert.Equal(Services.Count, settings.Cluster.Expect);
            Assert.Equal($"{name}:{settings.DataDirectory}", Assert.Single(List(service, "volumes")));
            Assert.Matches($"^127\\.0\\.0\\.1:808[123]:{settings.HttpPort}$", Assert.Single(List(service, "ports")));
        }

        Assert.Equal(3, Services.Values.Select(service => SettingsOf(service).Rack).Distinct().Count());
        Assert.Equal(3, Services.Values.SelectMany(service => List(service, "ports")).Distinct().Count());
    }

    [Fact]
    public void Compose_should_give_the_cli_the_token_of_its_node() => Assert.All(Services.Values, service =>
    {
        var environment = (Dictionary<object, object>)((Dictionary<object, object>)service)["environment"];
        Assert.Equal($"{SettingsOf(service).DataDirectory}/admin-token", environment["AKKAKV_ADMIN_TOKEN_FILE"]);
    });

    [ProgramFact("docker-compose")]
    public async Task Compose_should_accept_the_file()
    {
        var (exitCode, _, error) = await Command.TryRunAsync(
            Command.StartInfo("docker-compose", ["-f", Path.Combine(Files.Root, "docker", "compose.yaml"), "config", "--quiet"]));
        Assert.True(exitCode == 0 && error.Length == 0, error);
    }

    [ProgramFact("docker-compose")]
    public async Task Compose_should_serve_redis_on_loopback_only_with_the_extra_file()
    {
        var folder = Path.Combine(Files.Root, "docker");
        var (exitCode, output, error) = await Command.TryRunAsync(Command.StartInfo(
            "docker-compose",
            ["-f", Path.Combine(folder, "compose.yaml"), "-f", Path.Combine(folder, "compose.redis.yaml"), "config", "--format", "json"]));

        Assert.True(exitCode == 0, error);
        Assert.All(Services.Values, service => Assert.Null(SettingsOf(service).Redis));
        Assert.All(JsonNode.Parse(output)!["services"]!.AsObject().Select(service => service.Value!), service =>
        {
            var environment = service["environment"].Deserialize<Dictionary<string, string>>();
            var settings = NodeSettings.FromFile(Files.ImageSettings, environment: environment);
            var ports = service["ports"]!.AsArray();
            Assert.Equal([settings.HttpPort, settings.Redis!.Port], ports.Select(port => (int)port!["target"]!));
            Assert.All(ports, port => Assert.Equal("127.0.0.1", (string?)port!["host_ip"]));
        });
    }

    [Fact]
    public void Compose_should_give_nodes_minimal_privileges_and_time_to_stop()
    {
        foreach (var service in Services.Values.Cast<Dictionary<object, object>>())
        {
            Assert.Equal("true", service["read_only"]);
            Assert.StartsWith("/tmp:", Assert.Single(List(service, "tmpfs")), StringComparison.Ordinal);
            Assert.Equal(["ALL"], List(service, "cap_drop"));
            var grace = int.Parse(((string)service["stop_grace_period"]).TrimEnd('s'), CultureInfo.InvariantCulture);
            Assert.True(grace >= StopTime.Of(SettingsOf(service)).TotalSeconds + StopTime.StoresSeconds);
        }
    }

    [Fact]
    public void Compose_should_build_the_image_once()
    {
        var builds = Services.Values.Cast<Dictionary<object, object>>().ToLookup(service => service.ContainsKey("build"));

        Assert.Single(builds[true]);
        Assert.All(builds[false], service => Assert.Equal("never", service["pull_policy"]));
    }

    [Fact]
    public void Image_should_expose_the_node_s_ports_and_keep_its_data_on_a_volume()
    {
        var dockerfile = Files.Text("docker/Dockerfile");
        var settings = SettingsOf(Services["n1"]);
        int[] ports = [settings.RemotePort, settings.LanePort, settings.HttpPort, settings.Telemetry.PrometheusPort];
        Assert.Contains($"EXPOSE {string.Join(' ', ports)}\n", dockerfile, StringComparison.Ordinal);
        Assert.Contains($"VOLUME {settings.DataDirectory}", dockerfile, StringComparison.Ordinal);
        Assert.Contains($"AKKAKV_SERVERS=http://127.0.0.1:{settings.HttpPort}", dockerfile, StringComparison.Ordinal);
        Assert.Contains("COPY hocon/docker.conf /etc/akkakv/node.conf", dockerfile, StringComparison.Ordinal);
        Assert.Matches("(?m)^USER 1654:1654$", dockerfile);
        // MSBuild imports these files implicitly, so a missing one would change the build without an error.
        foreach (var file in Directory.EnumerateFiles(Files.Root, "Directory.*"))
            Assert.Matches($"(?m)^COPY .*{Regex.Escape(Path.GetFileName(file))} ", dockerfile);
        // Every project that the CLI depends on is copied before the restore.
        foreach (var project in ProjectsOf(Path.Combine(Files.Root, "src", "Cli", "AkkaKv.Cli.csproj")).Distinct())
            Assert.Contains($"COPY {Path.GetRelativePath(Files.Root, project)} ", dockerfile, StringComparison.Ordinal);
    }

    /// <summary>A command in the last stage would need an emulator.</summary>
    [Fact]
    public void Image_for_another_cpu_should_run_only_commands_of_the_build_machine()
    {
        var stages = Regex.Split(Files.Text("docker/Dockerfile"), "(?m)^FROM ")[1..];

        Assert.Equal(2, stages.Length);
        Assert.StartsWith("--platform=$BUILDPLATFORM ", stages[0], StringComparison.Ordinal);
        Assert.Equal(2, Regex.Count(stages[0], @"(?m)^RUN dotnet .*--arch \$TARGETARCH"));
        Assert.DoesNotMatch("(?m)^RUN ", stages[1]);
    }

    /// <summary>A project and its transitive references.</summary>
    private static IEnumerable<string> ProjectsOf(string project) => Regex.Matches(File.ReadAllText(project), "<ProjectReference Include=\"(.*?)\"")
        .Select(reference => Path.GetFullPath(reference.Groups[1].Value, Path.GetDirectoryName(project)!)).SelectMany(ProjectsOf).Prepend(project);

    private static NodeSettings SettingsOf(object service)
    {
        var environment = (Dictionary<object, object>)((Dictionary<object, object>)service)["environment"];
        return NodeSettings.FromFile(Files.ImageSettings, environment: environment.ToDictionary(
            variable => (string)variable.Key, variable => Regex.Replace((string)variable.Value, @"\$\{[A-Z_]+:-(.*?)\}", "$1")));
    }

    private static List<string> List(object service, string key) => [.. ((List<object>)((Dictionary<object, object>)service)[key]).Cast<string>()];
}
