using Akka.Actor;
using Akka.Hosting;

namespace AkkaKv.Node;

/// <summary>One of a node's actor systems. It has a separate host, so it can stop while the stores and HTTP API stay open.</summary>
internal sealed class NodeSystem
{
    private readonly IHost _host;
    private bool _isAbandoned;

    private NodeSystem(IHost host)
    {
        _host = host;
        System = host.Services.GetRequiredService<ActorSystem>();
    }

    public ActorSystem System { get; }

    /// <summary>Starts an actor system, which joins the Akka cluster.</summary>
    public static async Task<NodeSystem> StartAsync(NodeParts node, ILoggerFactory loggers, CancellationToken cancellationToken)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddSingleton(loggers);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddAkka(AkkaKvHosting.SystemName, akka =>
        {
            AkkaKvHosting.Configure(akka, node);
            // The system is terminated directly only after it has left the Akka cluster or been downed, so Akka must not try to leave
            // again.
            akka.AddHocon("akka.coordinated-shutdown.run-by-actor-system-terminate = off", HoconAddMode.Prepend);
        });
        var host = builder.Build();
        try
        {
            await host.StartAsync(cancellationToken).ConfigureAwait(false);
            return new NodeSystem(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    /// <summary>Leaves the Akka cluster and terminates the system. Does nothing after <see cref="AbandonAsync"/>.</summary>
    public async Task StopAsync()
    {
        if (_isAbandoned) return;
        if (TlsFailureGuard.HasAborted(System))
        {
            await TlsFailureGuard.StopManuallyAsync(System).ConfigureAwait(false);
            _host.Dispose();
            return;
        }

        await _host.StopAsync().ConfigureAwait(false);
        await System.WhenTerminated.ConfigureAwait(false);
        _host.Dispose();
    }

    /// <summary>Terminates a downed system immediately, without leaving the Akka cluster.</summary>
    public async Task AbandonAsync()
    {
        _isAbandoned = true;
        await System.Terminate().ConfigureAwait(false);
        _host.Dispose();
    }
}

/// <summary>
/// Leaves signal handling to the program that runs the node. The default Ctrl+C handler would stop the host concurrently.
/// </summary>
internal sealed class NoLifetime : IHostLifetime
{
    /// <inheritdoc/>
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
