using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Lane connections over the loopback interface, including invalid and unauthorized ones.</summary>
public sealed class LaneConnectionTests : IDisposable
{
    private static readonly LaneHello Hello = new(new Guid(1, 2, 3, new byte[8]), new ReplicaId(4), "n1", 77, 5, 6);

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _limit = new(Eventually.Limit);

    public LaneConnectionTests()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
    }

    private int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    public void Dispose()
    {
        _listener.Dispose();
        _limit.Dispose();
    }

    /// <summary>The ways in which a connection can be read and written.</summary>
    public static TheoryData<string> Ways => ["a loop", "a loop, encrypted", "a loop without epoll", "a loop without epoll, encrypted"];

    [Theory]
    [MemberData(nameof(Ways))]
    [Soak("nodes")]
    public async Task Frames_and_acknowledgments_should_arrive_intact_and_in_order(string way)
    {
        using var loop = LoopOf(way);
        using var authority = new TestAuthority();
        var isEncrypted = way.Contains("encrypted", StringComparison.Ordinal);
        var (near, far, hello) =
            await ConnectAsync(isEncrypted ? authority.Peer("near") : null, isEncrypted ? authority.Peer("far") : null, loop);
        Assert.Equal((Hello.ClusterId, Hello.Replica, Hello.Session), (hello.ClusterId, hello.Replica, hello.Session));
        var (frames, acks) = (new Collected(), new Collected());
        far.Listen(
            message =>
            {
                frames.Add(message);
                far.Send(new LaneAck(77, ((LaneFrame)message).Sequence));
            },
            frames.End);
        near.Listen(acks.Add, acks.End);

        const int Count = 2_000;
        for (var number = 1; number <= Count; number++)
            Assert.True(near.Send(Frame((ulong)number, bytes: number % 50 == 0 ? 90_000 : number % 300)));
        await Eventually.HoldsAsync(
            () => frames.Messages.Count == Count && acks.Messages.Count == Count, $"{Count} frames and acknowledgements have come");
        Assert.Equal(
            Enumerable.Range(1, Count).Select(number => (ulong)number), frames.Messages.Select(message => ((LaneFrame)message).Sequence));
        Assert.Equal(
            Enumerable.Range(1, Count).Select(number => (ulong)number), acks.Messages.Select(message => ((LaneAck)message).Through));
        Assert.All(frames.Messages, message => Assert.All(
            ((LaneFrame)message).Items.Single().Body.ToArray(), one => Assert.Equal((byte)((LaneFrame)message).Sequence, one)));

        near.Dispose();
        Assert.False(near.Send(Frame(1, 1)));
        await Eventually.CompletesAsync(frames.Ended, "the other end is told that the connection has ended");
        await Eventually.CompletesAsync(acks.Ended, "this end is told as well");
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Many_threads_should_be_able_to_send(string way)
    {
        using var loop = LoopOf(way);
        using var authority = new TestAuthority();
        var tls = way.Contains("encrypted", StringComparison.Ordinal) ? authority.Peer("node") : null;
        var (near, far, _) = await ConnectAsync(tls, tls, loop);
        near.Listen(_ => { }, _ => { });
        var frames = new Collected();
        far.Listen(frames.Add, frames.End);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(thread => Task.Run(() =>
        {
            for (var number = 0; number < 500; number++) near.Send(Frame((ulong)(thread * 500 + number + 1), 100));
        })));
        await Eventually.HoldsAsync(() => frames.Messages.Count == 4_000, "all have come");
        Assert.Equal(4_000, frames.Messages.Select(message => ((LaneFrame)message).Sequence).Distinct().Count());
        near.Dispose();
        far.Dispose();
    }

    public static TheoryData<string> Strangers =>
        ["GET / HTTP/1.1\r\n\r\n", "AKL1\0\0\0\0\0\0\0\0", "AKL1\u007f\u007f\u007f\u007f", "AKL1\u0003\0\0\0\u002c\0x", ""];

    private static EventLoop LoopOf(string way) =>
        way.Contains("without epoll", StringComparison.Ordinal) ? new EventLoop("test", new SelectPoller()) : new EventLoop("test");

    [Theory]
    [MemberData(nameof(Strangers))]
    public async Task Invalid_hello_should_close_the_connection(string said)
    {
        using var loop = LoopOf("a loop");
        using var stranger = new TcpClient();
        await stranger.ConnectAsync(IPAddress.Loopback, Port, _limit.Token);
        var accepted = await _listener.AcceptAsync(_limit.Token);
        var opening = LaneConnection.AcceptAsync(accepted, null, loop, _limit.Token);
        var stream = stranger.GetStream();
        await stream.WriteAsync(System.Text.Encoding.Latin1.GetBytes(said), _limit.Token);
        stranger.Client.Shutdown(SocketShutdown.Send);
        await Assert.ThrowsAsync<IOException>(() => opening);
        Assert.Equal(0, await ReadAsync(stream));
    }

    [Theory]
    [InlineData("a loop")]
    [InlineData("a loop without epoll")]
    public async Task Oversized_frame_should_close_the_connection(string way)
    {
        using var loop = LoopOf(way);
        using var peer = new TcpClient();
        await peer.ConnectAsync(IPAddress.Loopback, Port, _limit.Token);
        var opening = LaneConnection.AcceptAsync(await _listener.AcceptAsync(_limit.Token), null, loop, _limit.Token);
        var body = ProtocolCodec.Encode(Hello);
        var said = new byte[4 + 6 + body.Length + 6];
        "AKL1"u8.CopyTo(said);
        BinaryPrimitives.WriteInt32LittleEndian(said.AsSpan(4), 2 + body.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(said.AsSpan(8), (ushort)MessageKind.LaneHello);
        body.CopyTo(said.AsSpan(10));
        BinaryPrimitives.WriteInt32LittleEndian(said.AsSpan(10 + body.Length), int.MaxValue);
        await peer.GetStream().WriteAsync(said, _limit.Token);
        var (connection, _) = await opening;
        var collected = new Collected();
        connection.Listen(collected.Add, collected.End);
        Assert.Contains(
            "2147483647", await Eventually.CompletesAsync(collected.Ended, "the connection has ended"), StringComparison.Ordinal);
        Assert.Empty(collected.Messages);
    }

    [Fact]
    public async Task Certificate_from_another_CA_or_no_certificate_should_be_rejected()
    {
        using var own = new TestAuthority();
        using var foreign = new TestAuthority();
        using var loop = LoopOf("a loop");
        foreach (var tls in new[] { foreign.Peer("stranger"), null })
        {
            var connecting = LaneConnection.ConnectAsync("127.0.0.1", Port, tls?.ToConnect("127.0.0.1"), Hello, loop, _limit.Token);
            await Assert.ThrowsAsync<IOException>(async () => await LaneConnection.AcceptAsync(
                await _listener.AcceptAsync(_limit.Token), own.Peer("node").ToAccept(), loop, _limit.Token));
            // The connecting side may briefly consider itself accepted.
            if (await Xunit.Record.ExceptionAsync(() => connecting) is { } refused) Assert.IsType<IOException>(refused);
            else (await connecting).Dispose();
        }
    }

    [Fact]
    public async Task Stalled_handshake_should_not_block_the_loop_and_should_end_when_canceled()
    {
        using var authority = new TestAuthority();
        using var loop = LoopOf("a loop");
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPAddress.Loopback, Port, _limit.Token);
        using var cancellation = new CancellationTokenSource();
        var tls = authority.Peer("node");
        var stalled = LaneConnection.AcceptAsync(await _listener.AcceptAsync(_limit.Token), tls.ToAccept(), loop, cancellation.Token);

        var (near, far, _) = await ConnectAsync(tls, tls, loop);
        var frames = new Collected();
        far.Listen(frames.Add, frames.End);
        near.Send(Frame(1, 10));
        await Eventually.HoldsAsync(() => frames.Messages.Count == 1, "the frame has arrived");
        near.Dispose();

        await cancellation.CancelAsync();
        await Assert.ThrowsAsync<IOException>(() => stalled.WaitAsync(Eventually.Limit));
        Assert.Equal(0, await ReadAsync(silent.GetStream()));
    }

    [Fact]
    public async Task Detached_TLS_connection_should_carry_bytes_in_both_directions()
    {
        using var authority = new TestAuthority();
        using var loop = LoopOf("a loop");
        var tls = authority.Peer("node");
        var opening = LaneConnection.OpenStreamAsync("127.0.0.1", Port, tls.ToConnect("127.0.0.1"), Hello, _limit.Token);
        var (connection, hello) = await LaneConnection.AcceptAsync(await _listener.AcceptAsync(_limit.Token), tls.ToAccept(), loop, _limit.Token);
        Assert.True(hello.OpensStream);
        await using var near = await opening;
        await using var far = connection.Detach();

        var sent = Enumerable.Range(0, 300_000).Select(number => (byte)number).ToArray();
        foreach (var (source, target) in new[] { (far, near), (near, far) })
        {
            var received = new byte[sent.Length];
            await Task.WhenAll(source.WriteAsync(sent, _limit.Token).AsTask(), target.ReadExactlyAsync(received, _limit.Token).AsTask());
            Assert.Equal(sent, received);
        }
    }

    [Fact]
    public async Task Invalid_TLS_record_should_end_the_connection()
    {
        using var authority = new TestAuthority();
        using var loop = LoopOf("a loop");
        var tls = authority.Peer("node");
        var (near, far, _) = await ConnectAsync(tls, tls, loop);
        var frames = new Collected();
        far.Listen(frames.Add, frames.End);
        ((LoopConnection)near).Socket.Send([23, 3, 3, 0, 32, .. new byte[32]]);
        await Eventually.CompletesAsync(frames.Ended, "the connection has ended");
        Assert.Empty(frames.Messages);
        near.Dispose();
    }

    [Fact]
    public async Task Frame_that_needs_several_reads_should_report_its_progress()
    {
        using var loop = LoopOf("a loop");
        var (near, far, _) = await ConnectAsync(null, null, loop);
        var (frames, partialReads) = (new Collected(), 0);
        far.OnPartialRead = () => Interlocked.Increment(ref partialReads);
        far.Listen(frames.Add, frames.End);
        near.Listen(_ => { }, _ => { });

        // The frame is larger than the first receive buffer.
        near.Send(Frame(1, bytes: 90_000));

        await Eventually.HoldsAsync(() => !frames.Messages.IsEmpty, "the frame has arrived");
        Assert.NotEqual(0, Volatile.Read(ref partialReads));
        near.Dispose();
        far.Dispose();
    }

    private static LaneFrame Frame(ulong sequence, int bytes)
    {
        var body = new byte[bytes];
        Array.Fill(body, (byte)sequence);
        return new LaneFrame(77, sequence, [new LaneItem(sequence, MessageKind.Put, TimeSpan.Zero, body)], 1, default);
    }

    private async Task<(
        LaneConnection Near, LaneConnection Far, LaneHello Hello)> ConnectAsync(PeerTls? near, PeerTls? far, EventLoop loop)
    {
        var connecting = LaneConnection.ConnectAsync("127.0.0.1", Port, near?.ToConnect("127.0.0.1"), Hello, loop, _limit.Token);
        var (accepted, hello) =
            await LaneConnection.AcceptAsync(await _listener.AcceptAsync(_limit.Token), far?.ToAccept(), loop, _limit.Token);
        return (await connecting, accepted, hello);
    }

    private async Task<int> ReadAsync(NetworkStream stream)
    {
        try
        {
            return await stream.ReadAsync(new byte[1], _limit.Token);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    private sealed class Collected
    {
        private readonly TaskCompletionSource<string> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<IProtocolMessage> Messages { get; } = new();

        public Task<string> Ended => _ended.Task;

        public void Add(IProtocolMessage message) => Messages.Enqueue(message);

        public void End(string reason) => _ended.SetResult(reason);
    }
}
