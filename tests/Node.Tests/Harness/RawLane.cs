using System.Net.Security;
using System.Threading.Channels;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A connection to a test node's lane port, without the client's retries and reconnects.</summary>
internal sealed class RawLane : IDisposable
{
    private readonly EventLoop _loop = new("test");
    private readonly Channel<IProtocolMessage> _received = Channel.CreateUnbounded<IProtocolMessage>();
    private readonly LaneInbox _inbox = new();
    private readonly LaneOutbox _outbox = new(new LaneSettings());
    private LaneConnection _connection = null!;
    private ulong _number;

    /// <summary>The clock reading in the frames, in milliseconds; 0 for none, as from a released client.</summary>
    public long Clock { get; set; }

    /// <summary>The hello of a client, with a new session.</summary>
    public static LaneHello Hello(string credentials = "") =>
        new(Guid.Empty, default, "client", LaneSessions.NewSession(), 0, 0) { Credentials = credentials };

    /// <summary>Connects and sends a hello, without waiting for the response.</summary>
    public static async Task<RawLane> ConnectAsync(TestNode node, LaneHello hello, SslClientAuthenticationOptions? tls = null)
    {
        var lane = new RawLane();
        var parts = node.Running.Parts;
        lane._connection = await LaneConnection.ConnectAsync(
            "127.0.0.1", parts.Peers.Addresses.LanePortOf(parts.Context.Self), tls, hello, lane._loop, CancellationToken.None);
        lane._connection.Listen(message => lane._received.Writer.TryWrite(message), _ => lane._received.Writer.TryComplete());
        lane._inbox.Open(hello.Session);
        lane._outbox.Open(hello.Session);
        return lane;
    }

    /// <summary>Connects and waits for the welcome.</summary>
    public static async Task<RawLane> OpenAsync(TestNode node, LaneHello hello, SslClientAuthenticationOptions? tls = null)
    {
        var lane = await ConnectAsync(node, hello, tls);
        Assert.IsType<LaneWelcome>(await lane.NextAsync());
        return lane;
    }

    /// <summary>The next message from the node; null once the connection has closed.</summary>
    public async Task<IProtocolMessage?> NextAsync() =>
        await _received.Reader.WaitToReadAsync().AsTask().WaitAsync(Eventually.Limit) ? await _received.Reader.ReadAsync() : null;

    /// <summary>Sends a message outside any frame.</summary>
    public void Send(IProtocolMessage message) => _connection.Send(message);

    /// <summary>Sends a request until its response is not transient, as while the node verifies a password.</summary>
    public async Task<IProtocolMessage?> AskAsync(IProtocolMessage request)
    {
        IProtocolMessage? response = null;
        await Eventually.HoldsAsync(
            async () => (response = await AskOnceAsync(ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request)))
                is not RequestFailure { IsTransient: true },
            () => $"a final response instead of {response}");
        return response;
    }

    /// <summary>Returns the response, the <see cref="LaneRefused"/> that ended the lane, or null if the connection has closed.</summary>
    public async Task<IProtocolMessage?> AskOnceAsync(MessageKind kind, byte[] body)
    {
        Assert.True(_outbox.TryEnqueue(++_number, kind, body, long.MaxValue));
        Send(_outbox.NextFrame(0, 0, default)! with { PhysicalMilliseconds = Clock });
        while (true)
        {
            var message = await NextAsync();
            if (message is null or LaneRefused) return message;
            if (message is not LaneFrame frame) continue;
            _inbox.Accept(frame, out var items);
            if (items is [var item]) return ProtocolCodec.Decode(item.Kind, item.Body);
        }
    }

    public void Dispose()
    {
        _connection.Dispose();
        _loop.Dispose();
    }
}
