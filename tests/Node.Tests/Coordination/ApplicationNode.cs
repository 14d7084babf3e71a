using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;
using Akka.Remote.Transport;
using AkkaKv.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Node.Tests;

/// <summary>A member of an application's own Akka cluster, on loopback TCP, that can be cut off from its peers and from the store.</summary>
internal sealed class ApplicationNode : IAsyncDisposable
{
    private const string Hocon = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          remote.dot-netty.tcp.applied-adapters = [trttl]
          coordinated-shutdown.phases.cluster-exiting.timeout = 5m
          cluster {
            gossip-interval = 200ms
            leader-actions-interval = 200ms
            unreachable-nodes-reaper-interval = 200ms
            failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 3s }
            sharding { retry-interval = 200ms, shard-failure-backoff = 200ms }
          }
        }
        """;

    private readonly IHost _host;
    private readonly StoreConnection _store;

    private ApplicationNode(IHost host, StoreConnection store) => (_host, _store) = (host, store);

    public ActorSystem System => _host.Services.GetRequiredService<ActorSystem>();

    public ActorRegistry Actors => _host.Services.GetRequiredService<ActorRegistry>();

    public Cluster Cluster { get; private set; } = null!;

    /// <summary>Starts a node that joins a seed, or forms a new cluster if the seed is null. The node disposes the client.</summary>
    public static async Task<ApplicationNode> StartAsync(
        IAkkaKvClient kv, ApplicationNode? seed, ClusterOptions cluster, Action<AkkaConfigurationBuilder> configure)
    {
        var store = new StoreConnection(kv);
        var host = new HostBuilder().ConfigureServices(services => services.AddSingleton<IAkkaKvClient>(store).AddAkka("shop", akka => configure(
            akka.WithRemoting("127.0.0.1", LoopbackPorts.Reserve()).WithClustering(cluster).AddHocon(Hocon, HoconAddMode.Prepend)))).Build();
        await host.StartAsync();
        var node = new ApplicationNode(host, store);
        node.Cluster = Cluster.Get(node.System);
        await Eventually.CompletesAsync(node.Cluster.JoinAsync((seed ?? node).Cluster.SelfAddress), "the node joins");
        return node;
    }

    /// <summary>Waits until the nodes agree that they are the only members.</summary>
    public static Task FormClusterAsync(params ApplicationNode[] nodes) =>
        Eventually.HoldsAsync(() => AreCluster(nodes), $"{nodes.Length} nodes form a cluster");

    public static bool AreCluster(ApplicationNode[] nodes) => nodes.All(node => !node.Cluster.IsTerminated
        && node.Cluster.State.Members.Count == nodes.Length && node.Cluster.State.Members.All(member => member.Status == MemberStatus.Up));

    /// <summary>Drops all traffic between this node and the others.</summary>
    public Task PartitionFromAsync(params ApplicationNode[] others) =>
        Task.WhenAll(others.SelectMany(other => new[] { DropTrafficAsync(other), other.DropTrafficAsync(this) }));

    /// <summary>True if the store has refused this node a lease whose key contains the text.</summary>
    public bool WasRefused(string text) => _store.Refused.Keys.Any(key => key.Contains(text, StringComparison.Ordinal));

    /// <summary>From now on, requests to the store get no response.</summary>
    public void DisconnectFromStore() => _store.IsCutOff = true;

    /// <summary>Leaves the cluster gracefully, then closes the client, as an application does when it exits.</summary>
    public async Task ExitAsync()
    {
        await Eventually.CompletesAsync(_host.StopAsync(), "the host stops");
        DisconnectFromStore();
    }

    public async ValueTask DisposeAsync()
    {
        // A graceful exit would wait for unreachable members.
        ((ExtendedActorSystem)System).Guardian.Stop();
        await Eventually.CompletesAsync(System.WhenTerminated, "the actor system terminates");
        _host.Dispose();
        await _store.DisposeAsync();
    }

    private Task<bool> DropTrafficAsync(ApplicationNode other) => ((IRemoteActorRefProvider)((ExtendedActorSystem)System).Provider).Transport
        .ManagementCommand(new SetThrottle(other.Cluster.SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance));

    private sealed class StoreConnection(IAkkaKvClient kv) : IAkkaKvClient
    {
        public bool IsCutOff { get; set; }

        public ConcurrentDictionary<string, bool> Refused { get; } = new();

        public AkkaKvOptions Options => kv.Options;

        public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            if (IsCutOff) await Task.Delay(Timeout.Infinite, cancellationToken);
            var reply = await kv.SendAsync(request, cancellationToken);
            if (reply is LeaseHeld) Refused[KeyText.Of(((Acquire)request).Key)] = true;
            return reply;
        }

        public ValueTask DisposeAsync() => kv.DisposeAsync();
    }
}
