using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Actor;

namespace AkkaKv.Protocol;

/// <summary>Access to the cluster for the persistence plugins. Failures are returned, not thrown.</summary>
internal interface IKeyValueStore
{
    Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken);

    /// <summary>Reads several keys; the replies are in the order of the keys.</summary>
    Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken);

    /// <summary>Reads one page of a cluster-wide scan.</summary>
    Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken);

    /// <summary>Reads one page of keys in order. Repairs and trims require this, and replays use it if they can.</summary>
    Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) =>
        Task.FromResult<ClientReply>(new IndexNotReady("this store has no key index"));

    /// <summary>A watch that restarts with each enumeration, and throws its failures. Null if the store has no watches.</summary>
    IAsyncEnumerable<WatchBatch>? WatchAsync(WatchKeys request, CancellationToken cancellationToken) => null;

    /// <summary>Completes when the cluster is ready for requests. A recovery's timeout starts only after that.</summary>
    Task WhenServing { get; }
}

/// <summary>Access through a client, from any actor system.</summary>
internal sealed class ClientStore(IAkkaKvClient client) : IKeyValueStore
{
    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
        client.SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    public async Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        RepliesTo(gets, await client.SendAsync(gets, cancellationToken).ConfigureAwait(false));

    /// <summary>Returns one reply per read. If the whole request failed, every reply is that failure.</summary>
    public static ImmutableArray<ClientReply> RepliesTo(MultiGet gets, ClientReply reply) => reply switch
    {
        MultiReply several => several.Replies,
        RequestFailure failure => [.. gets.Gets.Select(ClientReply (_) => failure)],
        _ => throw new InvalidOperationException($"Unexpected response to a multi-key read: {reply.GetType().Name}."),
    };

    /// <inheritdoc/>
    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => client.SendAsync(scan, cancellationToken);

    /// <inheritdoc/>
    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) => client.SendAsync(list, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // A client without watches throws when it is called, which must happen only during the enumeration.
        await foreach (var batch in client.WatchAsync(request, cancellationToken).ConfigureAwait(false)) yield return batch;
    }

    /// <inheritdoc/>
    public Task WhenServing => Task.CompletedTask;
}

/// <summary>Access through the local node's router, for actor systems inside a node. The node's own actors also use it.</summary>
internal sealed class RouterStore : IKeyValueStore
{
    /// <summary>Added to the request's timeout. The router responds within that timeout, so only a missing router takes longer.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>How often to check whether the node is ready.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly ActorSystem _system;
    private readonly string _path;
    private readonly ActorSelection _router;
    private readonly Lazy<Task> _whenServing;

    /// <summary>Access through the router at a path.</summary>
    public RouterStore(ActorSystem system, string path)
    {
        (_system, _path) = (system, path);
        _router = system.ActorSelection(path);
        _whenServing = new Lazy<Task>(WaitUntilReadyAsync);
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A node may wait indefinitely for other nodes. It is ready once it can read a key with a quorum. Each attempt reads a different key,
    /// because some partitions may be unavailable for longer than others.
    /// </remarks>
    public Task WhenServing => _whenServing.Value;

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
        AskAsync(request with { IsFromNode = true }, request.Timeout, cancellationToken);

    /// <inheritdoc/>
    public async Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        ClientStore.RepliesTo(gets, await AskAsync(
            gets with { Gets = [.. gets.Gets.Select(get => get with { IsFromNode = true })] }, gets.Timeout,
            cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => AskAsync(scan, scan.Timeout, cancellationToken);

    /// <inheritdoc/>
    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) =>
        AskAsync(list, list.Timeout, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Holds at most one batch and one failure.
        var replies = Channel.CreateUnbounded<ClientReply>();
        var actor = _system.ActorOf(RouterWatchActor.Props(_router, request, replies.Writer));
        try
        {
            await foreach (var reply in replies.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return reply as WatchBatch ?? throw new AkkaKvException((RequestFailure)reply);
                actor.Tell(new RouterWatchActor.Processed(), ActorRefs.NoSender);
            }
        }
        finally
        {
            _system.Stop(actor);
        }
    }

    private async Task WaitUntilReadyAsync()
    {
        for (var attempt = 0; !_system.WhenTerminated.IsCompleted; attempt++)
        {
            var key = string.Create(CultureInfo.InvariantCulture, $"akka-persistence/is-served/{attempt}");
            var probe = new Get(key) { R = Consistency.Quorum, Timeout = Grace };
            if (await SendAsync(probe, CancellationToken.None).ConfigureAwait(false) is not RequestFailure { IsTransient: true }) return;
            await Task.Delay(PollInterval).ConfigureAwait(false);
        }
    }

    private async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await _router.Ask<ClientReply>(request, timeout + Grace, cancellationToken).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return request is WriteRequest
                ? new RequestTimeout(0, 0) { Cause = $"The router {_path} did not respond." }
                : new NotReady($"its router {_path} did not respond");
        }
    }
}
