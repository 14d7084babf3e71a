using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Testing;
using TempDirectory = AkkaKv.Node.Tests.TempDirectory;

namespace AkkaKv.Deployment.Tests;

/// <summary>
/// Calls every listener of every shipped deployment without a login. The deployments are found in their folders, and the listeners among
/// the sockets of a running node. A new deployment must therefore be closed or declared here, and a new listener fails until it is called.
/// </summary>
[Trait("Category", "Slow")]
[Collection(nameof(ListeningSockets))]
public sealed class ListenerTests(ShippedDeployments deployments) : IClassFixture<ShippedDeployments>
{
    /// <summary>The settings that cannot affect access. Nodes that differ in any other setting are each started.</summary>
    private const string IrrelevantSettings =
        @"^akkakv\.(node\.|storage\.|autoscale\.|cluster\.(seed-nodes|replace-after)$|remote\.public-host$|http\.hosts$)";

    /// <summary>The deployments that are not closed.</summary>
    private static readonly Dictionary<string, Exposure> Exceptions = new()
    {
        ["dev"] = Exposure.Loopback,
        ["node dev.conf"] = Exposure.Loopback,
        ["node docker.conf"] = Exposure.DoesNotStart,
        ["embedded"] = Exposure.Loopback,
        ["compose compose.yaml"] = Exposure.AllowsAnonymous,
        ["compose compose.yaml compose.redis.yaml"] = Exposure.AllowsAnonymous,
        ["kustomize base anonymous"] = Exposure.AllowsAnonymous,
        ["kustomize base anonymous plaintext"] = Exposure.AllowsAnonymous,
        ["kustomize base plaintext"] = Exposure.DoesNotStart,
        ["helm users.enabled=false"] = Exposure.AllowsAnonymous,
        ["helm users.enabled=false tls.enabled=false"] = Exposure.AllowsAnonymous,
    };

    /// <summary>The result for each set of relevant settings. The cases of a theory run one at a time.</summary>
    private static readonly Dictionary<string, Exposure> Results = [];

    private enum Exposure
    {
        Closed,
        Loopback,
        AllowsAnonymous,
        DoesNotStart,
    }

    public static TheoryData<string> Deployments => [.. ShippedDeployments.Names.Union(Exceptions.Keys)];

    [ProgramTheory("helm", "kustomize", "docker-compose", ListeningSockets.Table)]
    [MemberData(nameof(Deployments))]
    public async Task Every_listener_should_be_closed_or_on_loopback_unless_anonymous_access_is_allowed(string deployment)
    {
        var expected = Exceptions.GetValueOrDefault(deployment, Exposure.Closed);
        if (deployment == "dev")
        {
            Assert.Equal(expected, await ExposureOfDevAsync());
            return;
        }

        var nodes = await deployments.NodesOfAsync(deployment);

        Assert.NotEmpty(nodes);
        foreach (var node in nodes) Assert.Equal(expected, await ExposureOfAsync(node));
    }

    private static async Task<Exposure> ExposureOfDevAsync()
    {
        using var folder = new TempDirectory();
        var port = LoopbackPorts.Reserve(3);
        string[] ports = ["--http-port", $"{port}", "--remote-port", $"{port + 1}", "--redis-port", $"{port + 2}"];
        var program = Path.Combine(AppContext.BaseDirectory, "akkakv.dll");

        await using var dev = new ChildProcess(["dotnet", program, "dev", "--json", "--nodes", "1", .. ports], folder.Path);
        await dev.WaitForLineAsync("\"event\":\"ready\"", Eventually.Limit);

        var process = int.Parse(Regex.Match(dev.Log, @"""processId"":(\d+)").Groups[1].Value, CultureInfo.InvariantCulture);
        return AssertLoopback(ListeningSockets.Of(process));
    }

    private static Exposure AssertLoopback(IReadOnlyList<IPEndPoint> listeners)
    {
        Assert.NotEmpty(listeners);
        Assert.All(listeners, listener => Assert.True(IPAddress.IsLoopback(listener.Address), $"{listener} is not on loopback."));
        return Exposure.Loopback;
    }

    private async Task<Exposure> ExposureOfAsync(ShippedNode shipped)
    {
        NodeSettings settings;
        try
        {
            settings = shipped.Read();
        }
        catch (SettingsException error) when (error.Message.Contains("Enable TLS", StringComparison.Ordinal))
        {
            return Exposure.DoesNotStart;
        }

        var relevant = settings.Effective().Where(setting => !Regex.IsMatch(setting.Key, IrrelevantSettings));
        var key = $"{shipped.IsEmbedded} {ProbedNode.IsExposed(settings)} {string.Join(' ', relevant.Select(one => (one.Key, one.Value)))}";
        if (!Results.TryGetValue(key, out var exposure))
        {
            exposure = await ProbeAsync(shipped, settings);
            Results[key] = exposure;
        }

        return exposure;
    }

    private async Task<Exposure> ProbeAsync(ShippedNode shipped, NodeSettings settings)
    {
        await using var node = await ProbedNode.StartAsync(shipped, deployments.Tls);
        if (!ProbedNode.IsExposed(settings)) return AssertLoopback(node.Listeners);

        var served = new List<Listener>();
        var listeners = node.Listeners.Select(socket => node.ListenerAt(socket.Port)).Order().ToList();
        foreach (var listener in listeners)
        {
            if (await node.Caller.IsServedAsync(listener)) served.Add(listener);
        }

        if (served.Count == 0) return Exposure.Closed;
        var setting = settings.Effective().Single(each => each.Key == "akkakv.security.allow-anonymous");
        Assert.True(setting.Value != setting.Default, $"Without {setting.Key}, these listeners are open: {string.Join(", ", served)}");
        // This also shows that each call can succeed. With TLS, the Akka port and the lanes admit only nodes and users.
        Listener[] closed = settings.Security.Remote is null ? [Listener.Metrics] : [Listener.Metrics, Listener.Remote, Listener.Lanes];
        Assert.Equal(listeners.Except(closed), served);
        return Exposure.AllowsAnonymous;
    }
}
