using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaKv.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Petabridge.Cmd.Host;
using Xunit;

namespace AkkaKv.Pbm.Tests;

/// <summary>A single node that hosts the stub of Petabridge.Cmd.</summary>
public sealed class PbmNode : IAsyncLifetime
{
    internal static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-pbm-").FullName;
    private IHost? _host;
    private Inbox? _warnings;

    internal ActorSystem ActorSystem => _host!.Services.GetRequiredService<ActorSystem>();

    internal NodeParts Parts => _host!.Services.GetRequiredService<NodeParts>();

    /// <summary>Completes with the actor of the Petabridge.Cmd host.</summary>
    internal Task<IActorRef> WhenHostStarted => PetabridgeCmd.Get(ActorSystem).WhenStarted;

    public async Task InitializeAsync()
    {
        await StartAsync();
        await FormClusterAsync();
        await WhenHostStarted.WaitAsync(Limit);
    }

    public async Task DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Starts or restarts the node. A new one has no ring until <see cref="FormClusterAsync"/>.</summary>
    internal async Task StartAsync(string hocon = "")
    {
        await StopAsync();
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        AkkaKvHosting.AddNode(builder.Services, NodeSettings.FromHocon(
            $$"""
            akkakv {
              node { name = "n1", data-directory = "{{_folder}}" }
              remote.port = 0
              http.port = 0
              cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8, founding-delay = 0s }
              log-level = warning
            }
            petabridge.cmd { host = "0.0.0.0", port = 9111 }
            {{hocon}}
            """));
        builder.Services.AddAkka(AkkaKvHosting.SystemName, (akka, services) =>
        {
            var node = services.GetRequiredService<NodeParts>();
            AkkaKvHosting.Configure(akka, node);
            akka.AddStartup((system, _) =>
            {
                _warnings = Inbox.Create(system);
                system.EventStream.Subscribe(_warnings.Receiver, typeof(Warning));
            });
            PbmHosting.Add(akka, node);
        });
        _host = builder.Build();
        await _host.StartAsync();
    }

    internal async Task FormClusterAsync()
    {
        var cluster = Akka.Cluster.Cluster.Get(ActorSystem);
        await cluster.JoinAsync(cluster.SelfAddress);
        await Parts.Lifecycle.WhenServing.WaitAsync(Limit);
    }

    /// <summary>Waits for a warning that contains the text.</summary>
    internal async Task WarnsAsync(string text)
    {
        while (true)
        {
            var warning = Assert.IsType<Warning>(await _warnings!.ReceiveAsync(Limit));
            if (warning.ToString().Contains(text, StringComparison.Ordinal)) return;
        }
    }

    private async Task StopAsync()
    {
        if (_host is null) return;
        await _host.StopAsync();
        _host.Dispose();
    }
}
