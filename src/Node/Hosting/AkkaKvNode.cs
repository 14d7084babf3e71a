using System.Net;
using Akka.Actor;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace AkkaKv.Node;

/// <summary>A whole node in this process: data directory, actor system and HTTP API. Several nodes may run in one process.</summary>
/// <remarks>
/// When the other nodes have shut the actor system out of their cluster, the node starts a new one and rejoins. Its stores and the HTTP API stay
/// open meanwhile.
/// </remarks>
public sealed class AkkaKvNode : IAsyncDisposable
{
    /// <summary>A stop waits at most this long for requests under way, however long their own timeouts are.</summary>
    private static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(5);

    /// <summary>After that, a stop waits this long for clients that send or read slowly. Then it closes their connections.</summary>
    private static readonly TimeSpan ConnectionLimit = TimeSpan.FromSeconds(1);

    private readonly WebApplication _app;
    private readonly NodeParts _node;
    private readonly NodeSystems _systems;
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _stopped;

    private AkkaKvNode(NodeSettings settings, WebApplication app, NodeSystems systems)
    {
        Settings = settings;
        _app = app;
        _systems = systems;
        _node = app.Services.GetRequiredService<NodeParts>();
        var listening = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        HttpAddress = new Uri(listening);
        _node.Administration.HttpAddress = HttpAddresses.PublicOf(HttpAddress, settings.PublicHost);
        AkkaAddress = ((ExtendedActorSystem)ActorSystem).Provider.DefaultAddress.ToString();
        _stopped = RunAsync();
        WhenStopped = _stopped;
    }

    internal NodeParts Parts => _node;

    /// <summary>The settings that the node was started with.</summary>
    public NodeSettings Settings { get; }

    /// <summary>The address of the HTTP API, with the port that it really listens on.</summary>
    public Uri HttpAddress { get; }

    /// <summary>The address for other nodes and for Akka clients, such as <c>akka.tcp://akkakv@127.0.0.1:4053</c>.</summary>
    public string AkkaAddress { get; }

    /// <summary>
    /// The node's current actor system, in which <c>/user/kv</c> takes requests. The node replaces it when the other nodes have shut it out.
    /// </summary>
    public ActorSystem ActorSystem => _systems.Current;

    /// <summary>
    /// Completes when the node has a ring and serves. Faults with <see cref="NodeStartException"/> if the node must stop, for example because its
    /// data directory belongs to another cluster. Is cancelled if the node is stopped earlier.
    /// </summary>
    public Task WhenServing => _node.Life.WhenServing;

    /// <summary>Completes when the node has stopped. Faults with <see cref="NodeStartException"/> if the node had to stop because of a problem.</summary>
    public Task WhenStopped { get; }

    /// <summary>
    /// Opens the data directory and starts to listen. The cluster may still be deciding its first ring when this returns: see
    /// <see cref="WhenServing"/>.
    /// </summary>
    /// <exception cref="NodeStartException">The node cannot start. The message has the reason and the next step.</exception>
    /// <exception cref="OperationCanceledException">The start was cancelled, and everything is closed again.</exception>
    public static Task<AkkaKvNode> StartAsync(NodeSettings settings, CancellationToken cancellationToken = default) =>
        StartAsync(settings, _ => { }, cancellationToken);

    /// <summary>The same, with services that take the place of the node's own.</summary>
    internal static async Task<AkkaKvNode> StartAsync(
        NodeSettings settings, Action<IServiceCollection> configure, CancellationToken cancellationToken = default)
    {
        var addresses = await HttpAddresses.OfAsync(settings, host => Dns.GetHostAddressesAsync(host, cancellationToken), HttpAddresses.IsOwn)
            .ConfigureAwait(false);
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = [], ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.Sources.Clear();
        builder.Logging.ClearProviders().SetMinimumLevel(settings.LogLevel)
            .AddFilter("Microsoft", Max(settings.LogLevel, LogLevel.Warning))
            // StartAsync throws the reason for a failed start, in one sentence. The host would log it a second time, with a stack trace.
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        if (settings.Telemetry.LogsJson)
            builder.Logging.AddJsonConsole(console => (console.UseUtcTimestamp, console.TimestampFormat) = (true, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'"));
        else
            builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
        builder.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(
            console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = RequestLimit + ConnectionLimit);
        configure(builder.Services);
        AkkaKvHosting.AddNode(builder.Services, settings);
        NodeTelemetry.Add(builder.Services, settings);
        MetricsPort.Add(builder.Services, settings, addresses);
        if (settings.Security.Http is not null) builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel => HttpServer.Configure(kestrel, settings, addresses));
        NodeParts? node = null;
        var descriptors = Descriptors.OfThisProcess();
        builder.Services.AddSingleton<IConnectionListenerFactory>(provider => new BoundedTransport(
            ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider),
            new ConnectionLimiter(settings.HttpConnections, () => node?.Traffic.Descriptors ?? descriptors),
            provider.GetRequiredService<ILoggerFactory>()));

        var app = builder.Build();
        NodeSystems? systems = null;
        try
        {
            app.Use(next => http => ServerErrors.AnswerAsync(http, next));
            var early = new EarlyResponses();
            app.Use(next => http => early.AnswerAsync(http, next));
            app.MapAkkaKv();
            NodeTelemetry.Map(app, settings);
            // The HTTP server starts before the stores open. After a crash they take a while to read their logs, and health checks must be
            // answered meanwhile.
            await app.StartAsync(cancellationToken).ConfigureAwait(false);
            node = app.Services.GetRequiredService<NodeParts>();
            systems = await NodeSystems.StartAsync(node, app.Services.GetRequiredService<ILoggerFactory>(), cancellationToken).ConfigureAwait(false);
            early.Open();
            return new AkkaKvNode(settings, app, systems);
        }
        catch (Exception e)
        {
            if (systems is not null) await systems.DisposeAsync().ConfigureAwait(false);
            await app.DisposeAsync().ConfigureAwait(false);
            if (e is OperationCanceledException && cancellationToken.IsCancellationRequested) throw;
            throw StartFailure(settings, e);
        }
    }

    /// <summary>Stops the node: it refuses new requests, finishes those under way, and closes its stores. May be called more than once.</summary>
    public async Task StopAsync()
    {
        _stopping.TrySetResult();
        await _stopped.ContinueWith(_ => { }, TaskScheduler.Default).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private async Task RunAsync()
    {
        await Task.WhenAny(_stopping.Task, _node.Life.WhenRefused, _systems.WhenEnded).ConfigureAwait(false);
        await DrainAsync().ConfigureAwait(false);
        _node.Life.BeginStop();
        await Task.WhenAll(_node.Traffic.Router.CloseAsync(RequestLimit), _app.StopAsync()).ConfigureAwait(false);
        await _systems.DisposeAsync().ConfigureAwait(false);
        await _app.DisposeAsync().ConfigureAwait(false);
        if (_node.Life.WhenRefused.IsCompletedSuccessfully)
            throw await _node.Life.WhenRefused.ConfigureAwait(false);
        // Throws if the node ended because it could not start a new actor system.
        await _systems.WhenEnded.ConfigureAwait(false);
    }

    /// <summary>
    /// Reports at <c>/health/ready</c> that the node is stopping, and goes on serving for the drain time, until load balancers have noticed. There is
    /// no such wait if the node stops because of a problem.
    /// </summary>
    private async Task DrainAsync()
    {
        _node.Life.BeginDrain();
        if (_stopping.Task.IsCompleted && _node.Context.Ring is not null && Settings.DrainTime > TimeSpan.Zero)
            await Task.WhenAny(Task.Delay(Settings.DrainTime, _node.Context.Time), _systems.WhenEnded).ConfigureAwait(false);
    }

    private static LogLevel Max(LogLevel left, LogLevel right) => left > right ? left : right;

    private static NodeStartException StartFailure(NodeSettings settings, Exception e)
    {
        for (var cause = e; cause is not null; cause = cause.InnerException)
        {
            if (cause is NodeStartException start) return start;
            if (cause is System.Net.Sockets.SocketException or Microsoft.AspNetCore.Connections.AddressInUseException)
            {
                return new NodeStartException(
                    $"The node '{settings.Name}' cannot listen on {settings.RemoteHost}:{settings.RemotePort} (Akka) and " +
                    $"{settings.HttpHost}:{settings.HttpPort} (HTTP): {cause.Message}. Choose other ports (akkakv.remote.port, akkakv.http.port).", e);
            }
        }

        return new NodeStartException($"The node '{settings.Name}' cannot start: {e.GetBaseException().Message}", e);
    }
}
