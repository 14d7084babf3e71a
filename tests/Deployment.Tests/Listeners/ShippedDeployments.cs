using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaKv.Node;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>The settings file and the environment of one node of a deployment.</summary>
internal sealed record ShippedNode(string File, Dictionary<string, string> Environment)
{
    /// <summary>True if an application hosts the node, and serves its HTTP API.</summary>
    public bool IsEmbedded { get; init; }

    public NodeSettings Read(params IEnumerable<string> overrides) => NodeSettings.FromFile(File, overrides, Environment);
}

/// <summary>
/// Derives the nodes of a deployment from the shipped files, with the real tools. A deployment's name is its tool and the tool's arguments.
/// On Kubernetes, the Redis listener is always added.
/// </summary>
public sealed class ShippedDeployments : IDisposable
{
    private static readonly string Hocon = Path.Combine(Files.Root, "hocon");

    /// <summary>These files hold defaults. They are not samples.</summary>
    private static readonly string[] References = ["akkakv.conf", "persistence.conf"];

    private readonly ManifestFolder _folder = new();

    public ShippedDeployments()
    {
        // The files of akkakv.security.certificate-file.
        using var clients = new TlsSecret();
        File.Copy(clients["ca.crt"], Tls["client-ca.crt"]);
        File.WriteAllLines(Tls["node.pem"], [File.ReadAllText(Tls["tls.crt"]), File.ReadAllText(Tls["tls.key"])]);
    }

    internal static IEnumerable<string> Names =>
    [
        .. NamesIn(Hocon, "*.conf").Except(References).Select(file => $"node {file}"),
        "embedded cluster.conf",
        "compose compose.yaml",
        .. NamesIn(Chart.Folder, "compose.*.yaml").Select(file => $"compose compose.yaml {file}"),
        .. NamesIn(Files.Kubernetes("overlays"), "*").Select(overlay => $"kustomize overlays/{overlay}"),
        .. NamesIn(Files.Kubernetes("components"), "*").Select(component => $"kustomize base {component}"),
        "helm",
        "helm zones={a,b,c} autoscale.enabled=true small=true networkPolicy.enabled=false",
    ];

    /// <summary>The certificate that replaces the files which an operator provides.</summary>
    internal TlsSecret Tls { get; } = new();

    public void Dispose()
    {
        _folder.Dispose();
        Tls.Dispose();
    }

    internal async Task<IReadOnlyList<ShippedNode>> NodesOfAsync(string deployment) => deployment.Split(' ') switch
    {
        ["node", var file] => [FromSample(file)],
        ["embedded"] => [FromSample("akkakv.conf") with { IsEmbedded = true }],
        ["embedded", var file] => [FromSample(file) with { IsEmbedded = true }],
        ["compose", .. var files] => await FromComposeAsync(files),
        ["kustomize", var resource, .. var components] => await FromKustomizeAsync(resource, components),
        ["helm", .. var values] => await FromChartAsync(values),
        _ => throw new ArgumentException($"'{deployment}' is not a deployment.", nameof(deployment)),
    };

    private static IEnumerable<string> NamesIn(string folder, string pattern) =>
        Directory.EnumerateFileSystemEntries(folder, pattern).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal);

    private static async Task<IReadOnlyList<ShippedNode>> FromComposeAsync(string[] files)
    {
        string[] options = [.. files.SelectMany(file => (string[])["-f", file])];
        var output = await Command.RunAsync(Chart.Folder, "docker-compose", [.. options, "config", "--format", "json"]);
        var services = JsonNode.Parse(output)!["services"]!.AsObject().Select(service => service.Value!).ToList();
        var published = services.SelectMany(service => service["ports"]!.AsArray());
        Assert.All(published, port => Assert.Equal("127.0.0.1", (string?)port!["host_ip"]));
        var environments = services.Select(service => service["environment"].Deserialize<Dictionary<string, string>>()!);
        return [.. environments.Select(environment => new ShippedNode(Files.ImageSettings, environment))];
    }

    private ShippedNode FromSample(string file)
    {
        var text = File.ReadAllText(Path.Combine(Hocon, file));
        File.WriteAllText(_folder[file], text.Replace("\"/etc/akkakv/", $"\"{Tls.Folder}/", StringComparison.Ordinal));
        return new ShippedNode(_folder[file], new() { ["AKKAKV__NODE__NAME"] = "n1" });
    }

    private async Task<IReadOnlyList<ShippedNode>> FromKustomizeAsync(string resource, string[] components)
    {
        var paths = string.Join(", ", components.Union(["redis"]).Select(component => $"../../components/{component}"));
        return NodesOf(await _folder.BuildAsync(_folder.Overlay("ours", $"resources: [../../{resource}]\ncomponents: [{paths}]\n")));
    }

    private async Task<IReadOnlyList<ShippedNode>> FromChartAsync(string[] values)
    {
        var options = values.Append("redis.enabled=true,secrets.generate=false").Select(value => $"--set={value}");
        var (exitCode, output, error) = await Command.TryRunAsync(
            Chart.Helm(_folder["no-config"], ["template", "akkakv", Chart.Folder, "-n", "akkakv", .. options]));
        Assert.True(exitCode == 0, error);
        return NodesOf(Manifests.Parse(output));
    }

    private List<ShippedNode> NodesOf(Manifests made)
    {
        var environments = made.All.OfType<V1StatefulSet>().Select(set => new Manifests([set]).EnvironmentWith(Tls));
        return [.. environments.Select(environment => new ShippedNode(Files.ImageSettings, environment))];
    }
}
