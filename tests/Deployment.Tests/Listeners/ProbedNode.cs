using System.Net;
using AkkaKv.Node;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using TempDirectory = AkkaKv.Node.Tests.TempDirectory;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs a shipped node in this process, as a cluster of one, on free ports, and with its own security settings.</summary>
/// <remarks>A node that would listen on the network listens on loopback instead. It stays exposed through its public host.</remarks>
internal sealed class ProbedNode : IAsyncDisposable
{
    /// <summary>Not a loopback address, although a connection to it reaches this machine's loopback interface.</summary>
    public const string PublicHost = "0.0.0.0";

    private readonly TempDirectory _folder = new();
    private readonly Dictionary<Listener, int> _ports = Enum.GetValues<Listener>().ToDictionary(each => each, _ => LoopbackPorts.Reserve());
    private AkkaKvNode? _standalone;
    private WebApplication? _application;

    public AnonymousCaller Caller { get; private set; } = null!;

    /// <summary>The sockets that the node has opened.</summary>
    public IReadOnlyList<IPEndPoint> Listeners { get; private set; } = [];

    public static bool IsExposed(NodeSettings settings) =>
        new[] { settings.RemoteHost, settings.PublicHost, settings.HttpHost, settings.Redis?.Host }
            .Any(host => host is not (null or "127.0.0.1"));

    public static async Task<ProbedNode> StartAsync(ShippedNode shipped, TlsSecret tls)
    {
        var node = new ProbedNode();
        try
        {
            await node.RunAsync(shipped, tls);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    public Listener ListenerAt(int port)
    {
        Assert.True(_ports.ContainsValue(port), $"The node has an unknown listener on port {port}. Add it to {nameof(AnonymousCaller)}.");
        return _ports.Single(listener => listener.Value == port).Key;
    }

    public async ValueTask DisposeAsync()
    {
        Caller?.Dispose();
        if (_standalone is not null) await _standalone.DisposeAsync();
        if (_application is not null)
        {
            await _application.StopAsync();
            await _application.DisposeAsync();
        }

        _folder.Dispose();
    }

    private async Task RunAsync(ShippedNode shipped, TlsSecret tls)
    {
        var settings = shipped.Read(OverridesOf(shipped.Read()));
        var before = ListeningSockets.Of(Environment.ProcessId);
        if (shipped.IsEmbedded) await EmbedAsync(settings);
        else _standalone = await AkkaKvNode.StartAsync(settings);

        Caller = new AnonymousCaller(settings, _ports, tls, usesHttps: settings.Security.Http is not null && !shipped.IsEmbedded);
        await Eventually.HoldsAsync(Caller.IsReadyAsync, "the node is ready");
        Listeners = [.. ListeningSockets.Of(Environment.ProcessId).Except(before)];
    }

    private async Task EmbedAsync(NodeSettings settings)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, settings.HttpPort));
        builder.Services.AddAkkaKv(settings);
        _application = builder.Build();
        _application.MapAkkaKv();
        await _application.StartAsync();
    }

    private IEnumerable<string> OverridesOf(NodeSettings shipped)
    {
        var host = IsExposed(shipped) ? PublicHost : shipped.PublicHost;
        List<string> settings =
        [
            $"node.data-directory={_folder["data"]}", "memory=256MiB", "log-level=error", "http.drain-time=0s",
            "autoscale.mode=off", "autoscale.kubernetes.bootstrap=off",
            "cluster.expect=1", "cluster.replicas=1", "cluster.write-quorum=1", "cluster.read-quorum=1", "cluster.partitions=8",
            "cluster.founding-delay=0s", $"cluster.seed-nodes=[\"{host}:{_ports[Listener.Remote]}\"]",
            $"remote.port={_ports[Listener.Remote]}", $"lanes.port={_ports[Listener.Lanes]}", $"http.port={_ports[Listener.Http]}",
        ];
        if (shipped.Redis is not null) settings.Add($"redis.port={_ports[Listener.Redis]}");
        if (shipped.Telemetry.PrometheusPort != 0) settings.Add($"metrics.port={_ports[Listener.Metrics]}");
        if (IsExposed(shipped))
            settings.AddRange($"remote.public-host={PublicHost}", "remote.host=127.0.0.1", "http.host=127.0.0.1", "redis.host=127.0.0.1");
        return settings.Select(setting => $"akkakv.{setting}");
    }
}
