using System.Diagnostics;
using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The client for the application that hosts a node. It sends requests directly to the node's router, without a socket.</summary>
internal sealed class NodeClient(NodeParts node) : IAkkaKvClient
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; } = new AkkaKvOptions { Timeout = node.Context.Settings.RequestTimeout }.Connected();

    /// <inheritdoc/>
    /// <remarks>Like the other clients, retries transient failures until the timeout. A retried write keeps its write ID.</remarks>
    public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        if ((request as MultiRequest)?.Fault() is { } error) return error;
        return RetryableSender.LacksWriteId(request)
            ? await RetryableSender.SendAsync(this, request, cancellationToken).ConfigureAwait(false)
            : ReplyAnnotations.Add(await RetryAsync(request, cancellationToken).ConfigureAwait(false), request);
    }

    private async Task<ClientReply> RetryAsync(IClientRequest request, CancellationToken cancellationToken)
    {
        var (watch, timeout) = (Stopwatch.StartNew(), request.Timeout ?? Options.Timeout);
        var isUncertain = false;
        while (true)
        {
            var left = timeout - watch.Elapsed;
            var reply = await AskAsync(MessageGate.Within(request, left), left).WaitAsync(cancellationToken).ConfigureAwait(false);
            // The router retries the writes of a batch itself.
            if (reply is RequestTimeout && request is MultiPut) return reply;
            var mayRetry = reply is RequestFailure { IsTransient: true, IsOutage: false };
            if (!mayRetry || timeout - watch.Elapsed < 2 * Pause) return WriteRetries.Report(reply, isUncertain);
            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            if (reply is RequestTimeout && request is WriteRequest write)
                (isUncertain, request) = (true, WriteRetries.NextAttempt(write, reply));
            if (reply is RequestTimeout && request is Transact { IsReadOnly: false, WriteId: { } id } uncertain)
                (isUncertain, request) = (true, uncertain with { WriteId = id.AsRetry() });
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
        return traffic.Messages.SendAsync(
            source, request, timeout, (admitted, left) => traffic.Router.AskAsync(admitted, left), ClientTelemetry.CurrentTrace);
    }
}
