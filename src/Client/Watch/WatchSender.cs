using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Runs the attempts of one watch through a <see cref="ClientLoop"/>: on a lane if possible, and otherwise over HTTP.</summary>
internal sealed class WatchSender(ClientLoop loop, HttpTransport? http)
{
    private static readonly NotReady LaneAvailable = new("the client is moving the watch to a direct connection");

    private NodeLink? _previous;

    /// <inheritdoc cref="WatchAttempt"/>
    public async IAsyncEnumerable<ClientReply> AttemptAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The first choice is an owner of the key. Later choices are random, so that they do not alternate between two bad nodes.
        var token = _previous is null ? Token.Of(request.Key.Span) : new Token(RandomBits());
        var watch = new PendingWatch(ProtocolCodec.Encode(request), token, _previous);
        using var closing = loop.Closing.UnsafeRegister(static state => ((PendingWatch)state!).Deliver(NotReady.ClientDisposed), watch);
        loop.StartWatch(watch);
        try
        {
            while (await watch.Replies.WaitToReadAsync(cancellationToken).ConfigureAwait(false) && watch.Replies.TryRead(out var reply))
            {
                _previous = watch.Link;
                if (reply is WatchBatch) loop.ContinueWatch(watch);
                yield return Checked(reply);
            }
        }
        finally
        {
            loop.CancelWatch(watch);
        }

        var endpoint = (HttpLink)watch.Link!;
        _previous = endpoint;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, loop.Closing);
        var replies = http!.WatchAsync(endpoint.Address, watch.ClusterId, watch.Body, () => loop.ReachedOtherCluster(endpoint), end.Token);
        await foreach (var reply in replies.ConfigureAwait(false))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return Checked(reply);
            // A watch over HTTP occupies a connection, so it moves to a lane when it is idle.
            if (reply is WatchBatch { Events.IsEmpty: true } && loop.HasOpenLane) yield return LaneAvailable;
        }
    }

    private static ulong RandomBits() => (ulong)Random.Shared.NextInt64(long.MinValue, long.MaxValue);

    private static ClientReply Checked(ClientReply reply) => reply switch
    {
        WatchBatch or RequestFailure => reply,
        _ => new NotReady($"it responded to a watch with a {reply.GetType().Name}"),
    };
}
