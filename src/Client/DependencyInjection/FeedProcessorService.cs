using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Protocol;

/// <summary>Initializes a feed processor while the host starts, and runs it until the host begins to stop.</summary>
internal sealed class FeedProcessorService<T> : BackgroundService, IHostedLifecycleService
{
    private readonly IServiceProvider _provider;
    private readonly IAkkaKvClient _client;
    private readonly Func<IServiceProvider, AkkaKvFeedBatch<T>, CancellationToken, Task> _handler;
    private readonly AkkaKvFeedProcessor<T> _processor;
    private readonly CancellationToken _hostStopping;

    public FeedProcessorService(
        IServiceProvider provider, IAkkaKvClient client, string name, string prefix,
        Func<IServiceProvider, AkkaKvFeedBatch<T>, CancellationToken, Task> handler, AkkaKvFeedOptions? options)
    {
        _provider = provider;
        _client = client;
        _handler = handler;
        _processor = new AkkaKvFeedProcessor<T>(client, name, prefix, HandleAsync, options);
        _hostStopping = provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;
    }

    /// <summary>
    /// True if the client was registered first. The processor is then initialized before the web server and later services can write.
    /// Otherwise that must wait until all services have started, because the client may belong to an embedded node.
    /// </summary>
    public required bool FollowsClient { get; init; }

    private IEnumerable<DeclarationService> Declarations => _provider.GetServices<IHostedService>().OfType<DeclarationService>();

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        if (FollowsClient)
        {
            // The feed may be declared by a service that starts later. Declaring twice does no harm.
            foreach (var later in Declarations.Where(service => service.Client == _client && !service.Succeeded.IsCompleted))
                await later.StartAsync(cancellationToken).ConfigureAwait(false);
            await _processor.InitializeAsync(cancellationToken).ConfigureAwait(false);
        }

        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StartedAsync(CancellationToken cancellationToken) =>
        FollowsClient ? Task.CompletedTask : _processor.InitializeAsync(cancellationToken);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, _hostStopping);
        foreach (var declarations in Declarations) await declarations.Succeeded.WaitAsync(stop.Token).ConfigureAwait(false);
        await _processor.RunAsync(stop.Token).ConfigureAwait(false);
    }

    private async Task HandleAsync(AkkaKvFeedBatch<T> batch, CancellationToken cancellationToken)
    {
        var scope = _provider.CreateAsyncScope();
        await using var disposal = scope.ConfigureAwait(false);
        await _handler(scope.ServiceProvider, batch, cancellationToken).ConfigureAwait(false);
        // The handler may have returned early because of the host's token, which is canceled before its own.
        _hostStopping.ThrowIfCancellationRequested();
    }
}
