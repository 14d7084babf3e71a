using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>The client of the persistence plugins for <c>contacts</c>, which are the nodes' Akka ports. Thread-safe.</summary>
/// <remarks>
/// It differs from <see cref="LaneClient"/> in that it opens its lanes over Akka.Remote (<see cref="AkkaDialer"/>), and has no HTTP
/// endpoints. Its process is therefore trusted like a node.
/// </remarks>
internal sealed class AkkaKvClient : IAkkaKvClient
{
    private readonly ActorSystem? _owned;
    private readonly AkkaDialer _dialer;
    private readonly ClientLoop _loop;
    private readonly RequestSender _requests;

    private AkkaKvClient(ActorSystem system, ActorSystem? owned, IReadOnlyList<string> contacts, AkkaKvClientOptions options)
    {
        if (contacts.Count == 0) throw new ArgumentException("Specify at least one node as host:port.", nameof(contacts));
        _owned = owned;
        Options = options.ToOptions(contacts);
        var settings = options.ToSettings() with { Log = new ActorSystemLogger(Logging.GetLogger(system, typeof(AkkaKvClient))) };
        AkkaKvSerialization.AddTo(system);
        _dialer = new AkkaDialer(system, options.Tls);
        _loop = new ClientLoop(contacts, settings, _dialer);
        _requests = new RequestSender(_loop, settings);
        system.RegisterOnTermination(_loop.Close);
    }

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; }

    /// <inheritdoc/>
    public AkkaKvDataCenter? DataCenter => _loop.DataCenter;

    /// <summary>Creates a client with its own actor system.</summary>
    /// <param name="contacts">One or more node addresses in host:port form, using the Akka port.</param>
    /// <param name="options">Timeouts, limits and TLS settings.</param>
    /// <param name="host">The address at which nodes can reach this process. With an IPv6 address, node names resolve to IPv6.</param>
    public static AkkaKvClient Connect(IReadOnlyList<string> contacts, AkkaKvClientOptions options, string host = "127.0.0.1")
    {
        var isIPv6 = IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6;
        var config = ConfigurationFactory.ParseString($$"""
            akka {
              actor.provider = remote
              loglevel = WARNING
              # By default, a failed TLS handshake with one node would terminate the actor system.
              coordinated-shutdown.terminate-actor-system = off
              coordinated-shutdown.run-by-actor-system-terminate = off
              stdout-loglevel = OFF
              remote {
                retry-gate-closed-for = 1s
                log-remote-lifecycle-events = off
                dot-netty.tcp {
                  hostname = "{{(isIPv6 ? $"[{address}]" : host)}}"
                  dns-use-ipv6 = {{(isIPv6 ? "on" : "off")}}
                  port = 0
                }
              }
            }
            {{(options.Tls is null ? "" : PeerTls.Hocon)}}
            """);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        var system = ActorSystem.Create("akkakv-client", options.Tls is { } tls ? setup.And(tls.ToSetup()) : setup);
        try
        {
            return new AkkaKvClient(system, system, contacts, options);
        }
        catch
        {
            system.Dispose();
            throw;
        }
    }

    /// <summary>Creates a client in an existing actor system. Disposing the client leaves the actor system running.</summary>
    /// <param name="system">The actor system, which must have remoting enabled.</param>
    /// <param name="contacts">One or more node addresses in host:port form, using the Akka port.</param>
    /// <param name="options">Timeouts and limits, or null for the defaults.</param>
    public static AkkaKvClient Create(ActorSystem system, IReadOnlyList<string> contacts, AkkaKvClientOptions? options = null) =>
        new(system, null, contacts, options ?? new AkkaKvClientOptions());

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
        _requests.SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        _loop.WatchAsync(request, Options, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        await _dialer.CloseAsync().ConfigureAwait(false);
        if (_owned is not null) await _owned.Terminate().ConfigureAwait(false);
    }
}
