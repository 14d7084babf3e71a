using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The client for the application that hosts a node. It sends requests directly to the node's router, without a socket.</summary>
/// <param name="node">The node.</param>
/// <param name="options">The serializer, timeout and loggers. Connection options are ignored.</param>
internal sealed class NodeClient(NodeParts node, AkkaKvOptions options) : IAkkaKvClient
{
    private readonly RetryBudget _budget = new();

    /// <summary>Creates a client with the node's timeout.</summary>
    public NodeClient(NodeParts node, ILoggerFactory? loggers = null)
        : this(node, new AkkaKvOptions { Timeout = node.Context.Settings.RequestTimeout, LoggerFactory = loggers })
    {
    }

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; } = options.Connected();

    /// <inheritdoc/>
    /// <remarks>Like the other clients, retries transient failures until the timeout. A retried write keeps its write ID.</remarks>
    public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        if ((request as MultiRequest)?.Fault() is { } error) return error;
        if (request is Declare declare)
        {
            // The application controls the node's settings, so it may declare.
            var declaring = node.Declarations.HandleAsync(declare, Caller.Anonymous, source: null, isAdmin: true);
            return await declaring.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        if (RetryableSender.LacksWriteId(request))
            return await RetryableSender.SendAsync(this, request, cancellationToken).ConfigureAwait(false);

        var retries = new RetryLoop(RetryRule.Embedded, Options.TimeProvider) { Budget = _budget };
        var timeout = request.Timeout ?? Options.Timeout;
        var reply = await RetryAsync(AskAsync, request, timeout, retries, cancellationToken).ConfigureAwait(false);
        return ReplyAnnotations.Add(reply, request);
    }

    /// <summary>Sends a request until it has a result or its timeout is near.</summary>
    internal static async Task<ClientReply> RetryAsync(
        Func<IProtocolMessage, TimeSpan, Task<ClientReply>> ask, IClientRequest request, TimeSpan timeout, RetryLoop retries,
        CancellationToken cancellationToken)
    {
        var left = timeout;
        var isUncertain = false;
        for (var attempts = 1; ; attempts++)
        {
            var reply = await ask(MessageGate.Within(request, left), left).WaitAsync(cancellationToken).ConfigureAwait(false);
            // The router retries the writes of a batch itself.
            if (reply is RequestTimeout && request is MultiPut) return reply;
            if (!await retries.TryWaitAsync(reply, timeout, cancellationToken).ConfigureAwait(false))
                return ReplyAnnotations.WithAttempts(WriteRetries.Report(reply, isUncertain), attempts);

            left = retries.Left(timeout);
            if (reply is RequestTimeout && ReplyAnnotations.RetryOf(request) is { } retry)
            {
                isUncertain = true;
                request = retry;
            }
        }
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        ResumingWatch.ReadAsync(AttemptAsync, request, Options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async IAsyncEnumerable<ClientReply> AttemptAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // This client has no other node at which to resume.
        if (node.Lifecycle.Phase == NodePhase.Stopping) throw ResumingWatch.ExceptionOf(new NotReady("it is stopping"), request);
        using var subscription = node.Watches.Open(request, canMove: false);
        while (true) yield return await subscription.ReadAsync(cancellation).ConfigureAwait(false);
    }

    private Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout)
    {
        var traffic = node.Traffic;
        if (MessageGate.IsInternal(request)) return traffic.Router.AskAsync(request, timeout);
        var source = traffic.Monitor.Clients.Local.SourceOf(Caller.Anonymous, null);
        var ticket = traffic.Messages.Arrive(source, request, timeout) with { TraceHeader = ClientTelemetry.CurrentTrace };
        return traffic.Messages.SendAsync(ticket, (admitted, left) => traffic.Router.AskAsync(admitted, left, isAdmitted: true));
    }
}
