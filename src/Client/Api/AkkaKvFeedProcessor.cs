using AkkaKv.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv;

/// <summary>One worker of a named consumer, which passes every change of a prefix to a handler, at least once.</summary>
/// <remarks>
/// The workers of a consumer divide its token ranges among themselves with locks. Each range has a checkpoint in the cluster, which
/// advances only after the handler has succeeded. Declare the prefix with <c>akkakv cluster feed</c>, so that the consumer can stop for as
/// long as the feed's retention.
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
    /// Applies a batch. It runs concurrently for different ranges. If it throws, it gets the same batch again after a pause.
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
    /// Processes changes until it is canceled, and then stores its checkpoints and releases its ranges. Outages are logged and retried.
    /// </summary>
    /// <exception cref="AkkaKvRequestException">The cluster rejected a request, for example for lack of rights.</exception>
    /// <exception cref="InvalidOperationException">The consumer exists with another prefix or number of ranges.</exception>
    public Task RunAsync(CancellationToken cancellationToken) =>
        new FeedWorker(_consumer, (part, lease, stop) => new RangeProcessor<T>(_consumer, part, lease, _handler).RunAsync(stop))
            .RunAsync(cancellationToken);
}
