using AkkaKv.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv;

/// <summary>One worker of a named consumer, which passes every change of a prefix to a handler, at least once.</summary>
/// <remarks>
/// The workers of a consumer divide its token ranges among themselves with locks. Each range has a checkpoint in the cluster, which
/// advances only after the handler has succeeded. A feed must cover the prefix (<see cref="AkkaKvDeclarations.Feed"/>), and the
/// consumer can stop for as long as its retention.
/// </remarks>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class AkkaKvFeedProcessor<T>
{
    private readonly FeedConsumer _consumer;
    private readonly Func<AkkaKvFeedBatch<T>, CancellationToken, Task> _handler;

    /// <summary>Creates a worker.</summary>
    /// <param name="client">The client. It must be allowed to read the prefix, and to use <c>akkakv-consumers/NAME/</c>.</param>
    /// <param name="name">The consumer's name: up to 64 ASCII letters, digits, dots, hyphens and underscores.</param>
    /// <param name="prefix">The keys to process.</param>
    /// <param name="handler">
    /// Applies a batch. It runs concurrently for different ranges. If it throws, or returns after its token was canceled, the keys of the
    /// batch are delivered again.
    /// </param>
    /// <param name="options">Null for the defaults.</param>
    public AkkaKvFeedProcessor(
        IAkkaKvClient client, string name, string prefix, Func<AkkaKvFeedBatch<T>, CancellationToken, Task> handler,
        AkkaKvFeedOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(handler);
        FeedConsumer.Validate(name, prefix, options ??= new AkkaKvFeedOptions());
        var logger = client.Options.LoggerFactory?.CreateLogger("AkkaKv.Feeds") ?? NullLogger.Instance;
        (_consumer, _handler) = (new FeedConsumer(client, name, prefix, options, logger), handler);
    }

    /// <summary>
    /// Checks the feed and the consumer's settings, and fixes the start of a new consumer with
    /// <see cref="AkkaKvFeedOptions.StartsFromNow"/>. <see cref="RunAsync"/> does so too, so call this only to learn when it is done.
    /// </summary>
    /// <remarks>
    /// It waits out an outage only with that option. Otherwise, it leaves the checks to <see cref="RunAsync"/> after about 10 seconds.
    /// </remarks>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public Task InitializeAsync(CancellationToken cancellationToken = default)
    {
        var setup = new ConsumerSetup(_consumer);
        return RunOnThreadPoolAsync(_consumer.Options.StartsFromNow ? setup.RunAsync : setup.TryRunAsync, cancellationToken);
    }

    /// <summary>
    /// Processes changes until it is canceled, and then stores its checkpoints and releases its ranges. Outages are logged and retried.
    /// </summary>
    /// <remarks>
    /// It waits for a canceled handler for at most <see cref="AkkaKvFeedOptions.LeaseDuration"/> plus the client's timeout. That handler's
    /// range then stays locked until the handler returns or the process ends.
    /// </remarks>
    /// <exception cref="AkkaKvDeclarationException">No feed covers the prefix.</exception>
    /// <exception cref="AkkaKvRequestException">The cluster rejected a request, for example for lack of rights.</exception>
    /// <exception cref="InvalidOperationException">The consumer exists with another prefix or number of ranges.</exception>
    public Task RunAsync(CancellationToken cancellationToken) =>
        RunOnThreadPoolAsync(new FeedWorker<T>(_consumer, _handler).RunAsync, cancellationToken);

    private async Task RunOnThreadPoolAsync(Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Run(() => run(cancellationToken), cancellationToken).ConfigureAwait(false);
        }
        catch (AkkaKvException e) when (e.Failure is Forbidden)
        {
            _consumer.Logger.RightsMissing(_consumer.Name, _consumer.Prefix, $"{ConsumerKeys.Prefix}{_consumer.Name}/");
            throw;
        }
    }
}
