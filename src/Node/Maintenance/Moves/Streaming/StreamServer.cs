using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Serves row streams to other nodes, and receives the rows of a restore, on the thread pool. Thread-safe.</summary>
/// <remarks>
/// A connection serves one request after another. Frames are sent without waiting for acknowledgments, so a slow receiver limits the source
/// through TCP flow control. Bounds: <see cref="ConnectionLimit"/> connections, each with one frame in memory.
/// </remarks>
/// <param name="rows">This node's rows.</param>
/// <param name="purges">This node's purge numbers.</param>
/// <param name="sessions">The open lane sessions, one of which each connection must belong to.</param>
/// <param name="check">Returns the reason that this node cannot serve a request now, or null.</param>
/// <param name="onRead">Called with the bytes that were read for each frame sent.</param>
internal sealed class StreamServer(
    IReplicaRows rows, PurgeTable purges, LaneSessions sessions, Func<RowStreamRequest, ReplicaRefusal?> check, Action<long> onRead)
{
    public const int ConnectionLimit = 32;

    /// <summary>How long a connection waits for its next request. Clients close idle connections sooner.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Long, because a receiver stops reading while it is throttled or settles strong keys.</summary>
    private static readonly TimeSpan SendTimeout = TimeSpan.FromMinutes(2);

    private int _connections;

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>Stores the rows that a restore sends to this node; null to reject them.</summary>
    public IRestoreTarget? Restores { get; init; }

    /// <summary>Serves a connection until it ends, and closes it. I/O errors and cancellation do not throw.</summary>
    public async Task ServeAsync(Stream connection, LaneHello hello, CancellationToken cancellation)
    {
        using var channel = new StreamChannel(connection);
        try
        {
            var refusal = Interlocked.Increment(ref _connections) > ConnectionLimit
                ? new ReplicaRefusal(RefusalReason.Overloaded, $"the node is already serving {ConnectionLimit} streams")
                : CheckSession(hello) ?? await ServeRequestsAsync(channel, hello, cancellation).ConfigureAwait(false);
            StreamCodec.Write(channel, refusal);
            await SendAsync(channel, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The receiver reports the failure and resumes on a new connection.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    /// <summary>Reads a stream for this node itself, with the same checks. Uses the disk on the enumerating thread.</summary>
    /// <exception cref="RefusalException">The request was rejected, or the rows cannot be read.</exception>
    public IAsyncEnumerable<ReplicaRows> ReadLocallyAsync(RowStreamRequest request, CancellationToken cancellation) =>
        ReadAsync(request, check, cancellation);

    private async IAsyncEnumerable<ReplicaRows> ReadAsync(
        RowStreamRequest request, Func<RowStreamRequest, ReplicaRefusal?> checks, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var frames = FrameScan.CheckedFrames(rows, purges, request, checks).GetEnumerator();
        do
        {
            if (request.Filter != RowFilter.None) await Scheduler.PauseAsync(request.Work, cancellation).ConfigureAwait(false);
            using (Scheduler.Begin(request.Work))
            {
                if (!frames.MoveNext()) yield break;
            }

            yield return frames.Current;
        }
        while (!frames.Current.IsEnd);
    }

    /// <summary>Serves requests until one fails, and returns its rejection.</summary>
    private async Task<ReplicaRefusal> ServeRequestsAsync(StreamChannel channel, LaneHello hello, CancellationToken cancellation)
    {
        channel.Prepare(FrameKind.Accepted, 0);
        await SendAsync(channel, cancellation).ConfigureAwait(false);
        while (true)
        {
            RowStreamRequest request;
            RestoreLoad? load;
            try
            {
                using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
                timeout.CancelAfter(IdleTimeout);
                var (kind, body) = await channel.ReceiveAsync(timeout.Token).ConfigureAwait(false);
                load = kind == FrameKind.Load && Restores is not null ? StreamCodec.ReadLoad(body) : null;
                request = load?.Rows
                    ?? (kind == FrameKind.Request ? StreamCodec.ReadRequest(body) : throw new InvalidDataException($"its type is {kind}"));
            }
            catch (InvalidDataException e)
            {
                return new ReplicaRefusal(RefusalReason.NotComparable, $"the source received an invalid request: {e.Message}");
            }

            if (load is not null && (CheckSession(hello) ?? check(request)) is { } rejected) return rejected;
            var serving = load is null ? SendRowsAsync(channel, hello, request, cancellation) : LoadAsync(channel, load, cancellation);
            if (await serving.ConfigureAwait(false) is { } refusal) return refusal;
        }
    }

    private async Task<ReplicaRefusal?> SendRowsAsync(
        StreamChannel channel, LaneHello hello, RowStreamRequest request, CancellationToken cancellation)
    {
        try
        {
            var frames = ReadAsync(request, _ => CheckSession(hello) ?? check(request), cancellation);
            await foreach (var frame in frames.ConfigureAwait(false))
            {
                StreamCodec.Write(channel, frame);
                await SendAsync(channel, cancellation).ConfigureAwait(false);
                // Rows that the filter skipped were read too.
                onRead(Math.Max(StreamCodec.BytesOf(frame), frame.IsEnd ? 0 : request.FrameBytes));
                // Sends often complete synchronously. Let other work use this thread between frames.
                await Task.Yield();
            }

            return null;
        }
        catch (Exception e) when (e is RefusalException or InvalidDataException)
        {
            return (e as RefusalException)?.Refusal ?? new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
        }
    }

    private async Task<ReplicaRefusal?> LoadAsync(StreamChannel channel, RestoreLoad load, CancellationToken cancellation)
    {
        channel.Prepare(FrameKind.Accepted, 0);
        await SendAsync(channel, cancellation).ConfigureAwait(false);
        var isEnd = false;
        try
        {
            try
            {
                await Restores!.LoadAsync(load, NextAsync, cancellation).ConfigureAwait(false);
            }
            catch (RefusalException e)
            {
                // The sender reads the response only after its last frame.
                while (!isEnd) await NextAsync().ConfigureAwait(false);
                return e.Refusal;
            }
        }
        catch (InvalidDataException e)
        {
            return new ReplicaRefusal(RefusalReason.Unreadable, $"the node received an invalid frame: {e.Message}");
        }

        channel.Prepare(FrameKind.Loaded, 0);
        await SendAsync(channel, cancellation).ConfigureAwait(false);
        return null;

        async ValueTask<ReplicaRows> NextAsync()
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(IdleTimeout);
            var (kind, body) = await channel.ReceiveAsync(timeout.Token).ConfigureAwait(false);
            var frame = kind == FrameKind.Rows ? StreamCodec.ReadRows(body) : throw new InvalidDataException($"its type is {kind}");
            isEnd = frame.IsEnd;
            return frame;
        }
    }

    private ReplicaRefusal? CheckSession(LaneHello hello) =>
        sessions.IsAccepted(hello) ? null : new ReplicaRefusal(RefusalReason.Unreachable, "the source has no open lane from this node");

    private static async Task SendAsync(StreamChannel channel, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(SendTimeout);
        await channel.SendAsync(timeout.Token).ConfigureAwait(false);
    }
}
