using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads row streams from other nodes, and sends them the rows of a restore, over dedicated connections. Thread-safe.</summary>
/// <remarks>
/// A connection whose stream ended normally is kept for <see cref="IdleTime"/>, so that small partitions do not each pay for a TLS
/// handshake. There are at most <see cref="IdleLimit"/> such connections.
/// </remarks>
/// <param name="sessions">The open lane sessions, which supply each source's address and credentials.</param>
/// <param name="connect">Opens a connection and sends the route's hello. Throws <see cref="IOException"/> on failure.</param>
/// <param name="time">The clock.</param>
internal sealed class StreamClient(LaneSessions sessions, Func<LaneRoute, CancellationToken, Task<Stream>> connect, TimeProvider time)
    : IRowSource
{
    private const int IdleLimit = 16;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The longest wait for a frame. A source sends frames regularly even if it is throttled or finds no matching rows.</summary>
    private static readonly TimeSpan FrameTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly LinkedList<(LaneRoute Route, StreamChannel Channel)> _idle = [];

    /// <inheritdoc/>
    public async IAsyncEnumerable<ReplicaRows> ReadAsync(
        ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (!sessions.Outbound.TryGetValue(source, out var route)) throw Failure(RefusalReason.Unreachable, "the lane is not open");
        var channel = TakeIdle(route)
            ?? await RunAsync(token => OpenAsync(route, token), ConnectTimeout, cancellation).ConfigureAwait(false);
        var isEnd = false;
        try
        {
            StreamCodec.Write(channel, request);
            for (var isFirst = true; !isEnd; isFirst = false)
            {
                var frame = await RunAsync(token => NextAsync(channel, isFirst, token), FrameTimeout, cancellation).ConfigureAwait(false);
                // This node closes the lane if the source was removed from the ring, for example.
                if (!ReferenceEquals(route, sessions.Outbound.GetValueOrDefault(source)))
                    throw Failure(RefusalReason.Unreachable, "the lane was lost during the stream");
                isEnd = frame.IsEnd;
                yield return frame;
            }
        }
        finally
        {
            if (isEnd) _ = KeepIdleAsync(route, channel);
            else channel.Dispose();
        }
    }

    /// <summary>Sends a restore's rows to one of their owners, and waits until they are durable there.</summary>
    /// <exception cref="RefusalException">The owner rejected the rows or failed. It may have stored some of them.</exception>
    public async Task LoadAsync(ReplicaId owner, RestoreLoad load, IEnumerable<ReplicaRows> frames, CancellationToken cancellation)
    {
        if (!sessions.Outbound.TryGetValue(owner, out var route))
            throw Failure(RefusalReason.Unreachable, "it is down, or its lane port cannot be reached");
        var channel = TakeIdle(route)
            ?? await RunAsync(token => OpenAsync(route, token), ConnectTimeout, cancellation).ConfigureAwait(false);
        try
        {
            await RunAsync(SendAsync, LoadTimeout, cancellation).ConfigureAwait(false);
        }
        catch
        {
            channel.Dispose();
            throw;
        }

        _ = KeepIdleAsync(route, channel);

        async Task<ReadOnlyMemory<byte>> SendAsync(CancellationToken token)
        {
            StreamCodec.Write(channel, load);
            await channel.SendAsync(token).ConfigureAwait(false);
            await ReceiveAsync(channel, FrameKind.Accepted, token).ConfigureAwait(false);
            foreach (var frame in frames)
            {
                StreamCodec.Write(channel, frame);
                await channel.SendAsync(token).ConfigureAwait(false);
            }

            return await ReceiveAsync(channel, FrameKind.Loaded, token).ConfigureAwait(false);
        }
    }

    private async Task<StreamChannel> OpenAsync(LaneRoute route, CancellationToken cancellation)
    {
        var channel = new StreamChannel(await connect(route, cancellation).ConfigureAwait(false));
        try
        {
            await ReceiveAsync(channel, FrameKind.Accepted, cancellation).ConfigureAwait(false);
            return channel;
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    private static async Task<ReplicaRows> NextAsync(StreamChannel channel, bool sendsRequest, CancellationToken cancellation)
    {
        if (sendsRequest) await channel.SendAsync(cancellation).ConfigureAwait(false);
        return StreamCodec.ReadRows(await ReceiveAsync(channel, FrameKind.Rows, cancellation).ConfigureAwait(false));
    }

    private static async Task<ReadOnlyMemory<byte>> ReceiveAsync(StreamChannel channel, FrameKind expected, CancellationToken cancellation)
    {
        var (kind, body) = await channel.ReceiveAsync(cancellation).ConfigureAwait(false);
        if (kind == FrameKind.Refusal) throw new RefusalException(StreamCodec.ReadRefusal(body));
        return kind == expected ? body : throw new InvalidDataException($"its type is {kind} instead of {expected}");
    }

    /// <summary>Runs an operation with a timeout, and translates its failures.</summary>
    private static async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> operation, TimeSpan limit, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(limit);
        try
        {
            return await operation(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw timeout.IsCancellationRequested
                ? Failure(RefusalReason.Expired, $"the source sent nothing for {limit.TotalSeconds:0} s")
                : Failure(RefusalReason.Unreachable, e is EndOfStreamException ? "the source closed the connection" : e.Message);
        }
        catch (InvalidDataException e)
        {
            throw Failure(
                RefusalReason.Unreadable,
                $"a frame was corrupted in transit and discarded ({e.Message}); if this recurs, check the network between the nodes");
        }
    }

    private StreamChannel? TakeIdle(LaneRoute route)
    {
        lock (_gate)
        {
            for (var entry = _idle.Last; entry is not null; entry = entry.Previous)
            {
                if (!ReferenceEquals(entry.Value.Route, route)) continue;
                _idle.Remove(entry);
                return entry.Value.Channel;
            }

            return null;
        }
    }

    private async Task KeepIdleAsync(LaneRoute route, StreamChannel channel)
    {
        LinkedListNode<(LaneRoute, StreamChannel)>? entry;
        lock (_gate) entry = _idle.Count < IdleLimit ? _idle.AddLast((route, channel)) : null;
        if (entry is not null)
        {
            await Task.Delay(IdleTime, time).ConfigureAwait(false);
            lock (_gate)
            {
                // Another stream has taken the connection.
                if (entry.List is null) return;
                _idle.Remove(entry);
            }
        }

        channel.Dispose();
    }

    private static RefusalException Failure(RefusalReason reason, string detail) => new(new ReplicaRefusal(reason, detail));
}
