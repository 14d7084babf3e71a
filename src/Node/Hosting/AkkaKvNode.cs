using System.Net;
using Akka.Actor;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace AkkaKv.Node;

/// <summary>A complete in-process node: data directory, actor system and HTTP API. One process can run several nodes.</summary>
/// <remarks>
/// If the node is downed, it restarts its actor system and rejoins the cluster. Its stores and HTTP API stay open in the meantime.
/// </remarks>
public sealed class AkkaKvNode : IAsyncDisposable
{
    /// <summary>How long shutdown waits for in-flight requests, regardless of their own timeouts.</summary>
    private static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(5);

    /// <summary>How much longer shutdown waits for slow clients before it closes their connections.</summary>
    private static readonly TimeSpan ConnectionLimit = TimeSpan.FromSeconds(1);

    private readonly WebApplication _app;
    private readonly NodeParts _node;
    private readonly NodeSystems _systems;
    private readonly RedisListener? _redis;
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _stopped;

    /// <summary>Guards the start and the end of <see cref="_memoryGuard"/>.</summary>
    private readonly Lock _gate = new();
    private ResidentMemoryGuard? _memoryGuard;
    private bool _isClosing;

    private AkkaKvNode(NodeSettings settings, WebApplication app, NodeSystems systems, RedisListener? redis)
    {
        Settings = settings;
        _app = app;
        _systems = systems;
        _redis = redis;
        _node = app.Services.GetRequiredService<NodeParts>();
        var listening = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        HttpAddress = new Uri(listening);
        _node.Lifecycle.HttpAddress = HttpAddresses.PublicOf(HttpAddress, settings.PublicHost);
        AkkaAddress = ((ExtendedActorSystem)ActorSystem).Provider.DefaultAddress.ToString();
        _stopped = RunAsync();
        WhenStopped = _stopped;
    }

    internal NodeParts Parts => _node;

    internal RedisListener? Redis => _redis;

    /// <summary>The settings that the node was started with.</summary>
    public NodeSettings Settings { get; }

    /// <summary>The address of the HTTP API, with the port that was actually bound.</summary>
    public Uri HttpAddress { get; }

    /// <summary>The address of the Redis listener, with the port that was actually bound; null if the listener is off.</summary>
    public IPEndPoint? RedisEndPoint => _redis?.EndPoint;

    /// <summary>The address for other nodes and for Akka clients, such as <c>akka.tcp://akkakv@127.0.0.1:4053</c>.</summary>
    public string AkkaAddress { get; }

    /// <summary>The current actor system, where <c>/user/kv</c> accepts requests. The node replaces it after being downed.</summary>
    public ActorSystem ActorSystem => _systems.Current;

    /// <summary>
    /// Completes when the node has a ring and is serving requests. Faults with <see cref="NodeStartException"/> if the node must stop, for
    /// example because its data directory belongs to another cluster. Canceled if the node is stopped first.
    /// </summary>
    public Task WhenServing => _node.Lifecycle.WhenServing;

    /// <summary>Completes when the node has stopped. Faults with <see cref="NodeStartException"/> if the node was forced to stop.</summary>
    public Task WhenStopped { get; }

    /// <summary>Checks that settings suit the cluster in their data directory, which a running node may have open.</summary>
    /// <returns>False if the directory has no ring yet, or this user cannot read it.</returns>
    /// <exception cref="NodeStartException">A node would not start with these settings.</exception>
    public static bool CheckAgainstStoredRing(NodeSettings settings)
    {
        if (DataDirectory.PeekRing(Storage.LocalFileSystem.Instance, settings.DataDirectory) is not { } ring) return false;
        if (NodeFeatures.Obstacle(ring, settings.Security) is not { } obstacle) return true;
        throw new NodeStartException($"The node would not start with these settings. {obstacle}");
    }

    /// <summary>
    /// Opens the data directory and starts the listeners. The cluster may still be forming its first ring when this method returns; see
    /// <see cref="WhenServing"/>.
    /// </summary>
    /// <exception cref="NodeStartException">The node cannot start. The message gives the cause and the next step.</exception>
    /// <exception cref="OperationCanceledException">Startup was canceled. All resources have been released.</exception>
    public static Task<AkkaKvNode> StartAsync(NodeSettings settings, CancellationToken cancellationToken = default) =>
        StartAsync(settings, _ => { }, cancellationToken);

    /// <summary>
    /// Starts a node with some of its services replaced. The stages are the HTTP server, the stores (<see cref="NodeParts.Open"/>), the
    /// Redis listener, the actor system (whose own stages are in <see cref="NodeSupervisorActor"/>) and the warm-up.
    /// </summary>
    internal static async Task<AkkaKvNode> StartAsync(
        NodeSettings settings, Action<IServiceCollection> configure, CancellationToken cancellationToken = default)
    {
        var addresses = await HttpAddresses
            .OfAsync(settings, host => Dns.GetHostAddressesAsync(host, cancellationToken), HttpAddresses.IsOwn)
            .ConfigureAwait(false);
        NodeParts? node = null;
        var app = BuildHost(settings, addresses, configure, () => node);
        NodeSystems? systems = null;
        RedisListener? redis = null;
        try
        {
            var early = MapRoutes(app, settings, () => node);
            // Start the HTTP server before opening the stores, so that health checks get a response during log replay after a crash.
            await app.StartAsync(cancellationToken).ConfigureAwait(false);
            node = app.Services.GetRequiredService<NodeParts>();
            var loggers = app.Services.GetRequiredService<ILoggerFactory>();
            redis = await RedisListener.StartAsync(node, loggers).ConfigureAwait(false);
            systems = await NodeSystems.StartAsync(node, loggers, cancellationToken).ConfigureAwait(false);
            // A failed warm-up only makes the first requests slower.
            await node.Lifecycle.WarmUp.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            early.Open();
            return new AkkaKvNode(settings, app, systems, redis);
        }
        catch (Exception e)
        {
            if (redis is not null) await redis.StopAsync(TimeSpan.Zero).ConfigureAwait(false);
            if (systems is not null) await systems.DisposeAsync().ConfigureAwait(false);
            await app.DisposeAsync().ConfigureAwait(false);
            if (e is OperationCanceledException && cancellationToken.IsCancellationRequested) throw;
            throw StartFailure(settings, e);
        }
    }

    /// <summary>
    /// Applies <c>akkakv.memory</c> to the whole process until the node stops: the node forces a garbage collection whenever the resident
    /// memory comes close to it. Call this only if the process runs nothing but this node. Idempotent.
    /// </summary>
    public void LimitProcessMemory()
    {
        lock (_gate)
        {
            if (_isClosing) return;
            var disk = _node.Disk;
            _memoryGuard ??= new ResidentMemoryGuard(disk.Memory.ResidentBytes, disk.Cache, _node.Context.Meters.ForcedCollections);
        }
    }

    /// <summary>Stops the node: rejects new requests, finishes those in flight, and closes the stores. Idempotent.</summary>
    public async Task StopAsync()
    {
        _stopping.TrySetResult();
        await _stopped.ContinueWith(_ => { }, TaskScheduler.Default).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>Builds the host that owns the node's process-wide services and its HTTP server. Nothing is started or opened yet.</summary>
    /// <remarks>The function <c>node</c> returns null until the stores are open.</remarks>
    private static WebApplication BuildHost(
        NodeSettings settings, IReadOnlyList<IPAddress> addresses, Action<IServiceCollection> configure, Func<NodeParts?> node)
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = [], ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.Sources.Clear();
        builder.Configuration.AddInMemoryCollection(NodeTelemetry.Variables());
        builder.Logging.ClearProviders().SetMinimumLevel(settings.LogLevel)
            .AddFilter("Microsoft", Max(settings.LogLevel, LogLevel.Warning))
            // StartAsync already throws a one-sentence reason for a failed start. The host would log it again with a stack trace.
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None)
            // While this category is enabled at any level, every request allocates an activity and a logging scope.
            .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        if (settings.Telemetry.LogsJson)
            builder.Logging.AddJsonConsole(
                console => (console.UseUtcTimestamp, console.TimestampFormat) = (true, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'"));
        else
            builder.Logging.AddSimpleConsole(
                console => (console.SingleLine, console.TimestampFormat) = (true, "yyyy-MM-dd'T'HH:mm:ss.fffzzz "));
        builder.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(
            console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton<LoggerFactory>();
        builder.Services.AddSingleton<ILoggerFactory>(provider =>
            new QueuedLoggerFactory(provider.GetRequiredService<LoggerFactory>(), provider.GetRequiredService<NodeMeters>().Log));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = RequestLimit + ConnectionLimit);
        configure(builder.Services);
        AkkaKvHosting.AddNode(builder.Services, settings);
        NodeTelemetry.Add(builder.Services, settings);
        MetricsPort.Add(builder.Services, settings, addresses);
        if (settings.Security.Http is not null) builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel => HttpServer.Configure(kestrel, settings, addresses));
        var descriptors = Descriptors.OfThisProcess();
        builder.Services.AddSingleton<LoopTransport>();
        builder.Services.AddSingleton<IConnectionListenerFactory>(provider => new BoundedTransport(
            LoopTransport.IsSupported
                ? provider.GetRequiredService<LoopTransport>()
                : ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider),
            new ConnectionLimiter(settings.HttpConnections, () => node()?.Traffic.Descriptors ?? descriptors),
            provider.GetRequiredService<ILoggerFactory>()));
        return builder.Build();
    }

    /// <summary>Sets up the HTTP middleware and routes. Returns the middleware that responds until the node has started.</summary>
    private static EarlyResponses MapRoutes(WebApplication app, NodeSettings settings, Func<NodeParts?> node)
    {
        if (LoopTransport.IsSupported)
        {
            var transport = app.Services.GetRequiredService<LoopTransport>();
            app.Services.GetRequiredService<LoopWatchdog>().Watch(() => transport.Loops);
        }

        app.Use(next => http => ServerErrors.InvokeAsync(http, next));
        app.Use(next => new ConnectionDrain(() => node() is { Lifecycle.IsDraining: true }, next).InvokeAsync);
        var early = new EarlyResponses();
        app.Use(next => http => early.InvokeAsync(http, next));
        app.Use(next => new KeyShortcut(app.Services, next).InvokeAsync);
        app.UseRouting();
        app.MapAkkaKv();
        NodeTelemetry.Map(app, settings);
        return early;
    }

    private async Task RunAsync()
    {
        await Task.WhenAny(_stopping.Task, _node.Lifecycle.WhenRefused, _systems.WhenEnded).ConfigureAwait(false);
        await DrainAsync().ConfigureAwait(false);
        StopMemoryGuard();
        // A Redis command may take several requests, so those in flight get a head start before the router rejects new ones.
        var redis = _redis?.StopAsync(RequestLimit + ConnectionLimit) ?? Task.CompletedTask;
        await redis.WaitAsync(ConnectionLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _node.Lifecycle.BeginStop();
        await Task.WhenAll(_node.Traffic.Router.CloseAsync(RequestLimit), _app.StopAsync(), redis).ConfigureAwait(false);
        await _systems.DisposeAsync().ConfigureAwait(false);
        await _app.DisposeAsync().ConfigureAwait(false);
        if (_node.Lifecycle.WhenRefused.IsCompletedSuccessfully)
            throw await _node.Lifecycle.WhenRefused.ConfigureAwait(false);
        // Throws if the node ended because it could not start a new actor system.
        await _systems.WhenEnded.ConfigureAwait(false);
    }

    /// <summary>
    /// Reports not ready at <c>/health/ready</c> but keeps serving for the drain time, so that load balancers can react. A node that is
    /// forced to stop does not wait.
    /// </summary>
    private async Task DrainAsync()
    {
        _node.Lifecycle.BeginDrain();
        if (_stopping.Task.IsCompleted && _node.Context.Ring is not null && Settings.DrainTime > TimeSpan.Zero)
        {
            await _systems.WhenEnded.WaitAsync(Settings.DrainTime, _node.Context.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void StopMemoryGuard()
    {
        lock (_gate)
        {
            _isClosing = true;
            _memoryGuard?.Dispose();
        }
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
                    $"{settings.HttpHost}:{settings.HttpPort} (HTTP): {cause.Message}. " +
                    "Choose other ports (akkakv.remote.port, akkakv.http.port).", e);
            }
        }

        return new NodeStartException($"The node '{settings.Name}' cannot start: {e.GetBaseException().Message}", e);
    }
}
