using System.Collections.Immutable;
using System.Globalization;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>A decoded request that the client sent.</summary>
internal sealed record SentRequest(string Node, ulong Number, IProtocolMessage Message);

/// <summary>Fake nodes for a client, with no network and a manual clock. The test responds on their behalf.</summary>
internal sealed class FakeNodes : IClientPort
{
    private readonly Dictionary<string, (ulong Session, LaneInbox Inbox, LaneOutbox Outbox)> _lanes = [];
    private readonly List<SentRequest> _sent = [];
    private ulong _writes;

    public FakeNodes(params string[] contacts)
        : this(new AkkaKvClientOptions(), contacts)
    {
    }

    public FakeNodes(AkkaKvClientOptions options, params string[] contacts)
    {
        Options = options with { Time = Time };
        Dispatcher = new ClientDispatcher(contacts, Options.ToSettings(), this, new Random(1));
        Do(Dispatcher.Tick);
    }

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.UnixEpoch.AddYears(56));

    public AkkaKvClientOptions Options { get; }

    public ClientDispatcher Dispatcher { get; }

    /// <summary>Members whose address the client cannot know.</summary>
    public Func<ClientRingMember, bool> IsUnknown { get; set; } = _ => false;

    /// <summary>Hellos that have no response yet.</summary>
    public Dictionary<string, LaneHello> Hellos { get; } = [];

    /// <summary>The nodes that have been asked for an acknowledgment, until the test clears them.</summary>
    public HashSet<string> AckRequests { get; } = [];

    /// <summary>The credentials that each node has received.</summary>
    public Dictionary<string, string> Logins { get; } = [];

    /// <summary>The features that nodes report from now on.</summary>
    public ImmutableArray<NodeFeature> Features { get; set; } = ClusterVersions.ClientWelcome;

    /// <summary>The cluster that nodes and endpoints report from now on.</summary>
    public Guid ClusterId { get; set; } = Guid.NewGuid();

    public bool IsDevelopment { get; set; }

    /// <summary>Probes that have not ended.</summary>
    public Queue<HttpLink> Probes { get; } = new();

    /// <summary>HTTP requests that have not ended.</summary>
    public Queue<(HttpLink Link, IReadOnlyList<LaneItem> Items)> Batches { get; } = new();

    /// <summary>True if every probe fails as time advances.</summary>
    public bool RefusesProbes { get; set; }

    /// <summary>The epoch that the nodes put on their frames.</summary>
    public long Epoch { get; set; } = 1;

    /// <summary>A ring with one partition per node, in which each node is the first owner of one partition.</summary>
    public static ClientRing RingOf(long epoch, params string[] nodes) => new(
        epoch,
        [.. nodes.Select((node, place) => new ClientRingMember(
            new ReplicaId((ulong)place + 1), node.Split(':')[0], int.Parse(node.Split(':')[1], CultureInfo.InvariantCulture), "dc1"))],
        [.. Enumerable.Range(0, nodes.Length).Select(partition => new ClientPartition(
            [.. Enumerable.Range(0, nodes.Length).Select(place => (partition + place) % nodes.Length)]))]);

    /// <summary>Accepts the hellos sent to these nodes.</summary>
    public void Welcome(params string[] nodes)
    {
        foreach (var node in nodes)
        {
            Assert.True(Hellos.Remove(node, out var hello), $"{node} was not said hello to");
            var outbox = new LaneOutbox(new LaneSettings());
            var inbox = new LaneInbox();
            outbox.Open(hello!.Session);
            inbox.Open(hello.Session);
            _lanes[node] = (hello.Session, inbox, outbox);
            var self = new LaneHello(ClusterId, default, node, hello.Session, Epoch, 1) { Features = Features };
            var welcome = new LaneWelcome(hello.Session, self) { IsDevelopment = IsDevelopment };
            Do(() => Dispatcher.Links.Welcomed(welcome, null, Dispatcher.Now));
        }
    }

    /// <summary>Connects the client to these nodes and gives it their ring.</summary>
    public static FakeNodes Linked(AkkaKvClientOptions options, params string[] nodes)
    {
        var all = new FakeNodes(options, nodes[0]);
        all.Welcome(nodes[0]);
        all.Respond(all.Next<ClientRingQuery>(), RingOf(1, nodes));
        all.Welcome(nodes[1..]);
        return all;
    }

    /// <summary>A put for a key in the given partition.</summary>
    public Task<ClientReply> Put(int firstOwner, int partitions, TimeSpan? timeout = null)
    {
        var key = KeyOf(firstOwner, partitions);
        return Begin(new Put(key, "v"u8.ToArray()) { WriteId = new WriteId(Guid.NewGuid(), ++_writes) }, timeout);
    }

    public Task<ClientReply> Get(int firstOwner, int partitions) => Begin(new Get(KeyOf(firstOwner, partitions)), null);

    public Task<ClientReply> Begin(ClientRequest request, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var inFlight = new PendingRequest(
            ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request), Token.Of(request.Key.Span),
            Dispatcher.Now + (long)(timeout ?? Options.Timeout).TotalMilliseconds);
        inFlight.CancelWith(Dispatcher.Cancel, cancellationToken);
        Dispatcher.Accept(inFlight, Dispatcher.Now);
        Dispatcher.Pump();
        return inFlight.Task;
    }

    public Task<ClientReply> SendLargeTransaction()
    {
        var transaction = new Transact([], [new Add("n", 1)]) { WriteId = new WriteIdSource().NextStamp() };
        var deadline = Dispatcher.Now + (long)Options.Timeout.TotalMilliseconds;
        var request = new PendingRequest(MessageKind.Transact, ProtocolCodec.Encode(transaction), default, deadline)
        {
            IsLargeTransaction = true,
        };
        Do(() => Dispatcher.Accept(request, Dispatcher.Now));
        return request.Task;
    }

    /// <summary>The only message sent since the last call. Fails unless there is exactly one and it has this type.</summary>
    public SentRequest Next<T>()
    {
        var sent = Assert.Single(TakeSent());
        Assert.IsType<T>(sent.Message);
        return sent;
    }

    /// <summary>The requests sent since the last call.</summary>
    public IReadOnlyList<SentRequest> TakeSent()
    {
        var sent = _sent.ToList();
        _sent.Clear();
        return sent;
    }

    /// <summary>Sends a node's response.</summary>
    public void Respond(SentRequest sent, ClientReply reply)
    {
        var (_, _, outbox) = _lanes[sent.Node];
        Assert.True(outbox.TryEnqueue(sent.Number, ProtocolCodec.KindOf(reply), ProtocolCodec.Encode(reply), long.MaxValue));
        while (outbox.NextFrame(0, Epoch, default) is { } frame) Do(() => Dispatcher.Received(frame));
    }

    public void RespondToProbe(EndpointInfo? info = null) =>
        Do(() => Dispatcher.Links.Probed(
            Probes.Dequeue(), info ?? new EndpointInfo(ClusterId) { IsDevelopment = IsDevelopment }, Dispatcher.Now));

    /// <summary>Responds to all requests of the oldest batch.</summary>
    public void RespondToBatch(ClientReply reply)
    {
        var (link, items) = Batches.Peek();
        foreach (var item in items)
            Dispatcher.Received(link, item with { Kind = ProtocolCodec.KindOf(reply), Body = ProtocolCodec.Encode(reply) });
        EndBatch(new BatchResult.Completed(Epoch));
    }

    public void EndBatch(BatchResult result)
    {
        var (link, items) = Batches.Dequeue();
        Do(() => Dispatcher.BatchEnded(link, items, result));
    }

    /// <summary>Acknowledges all frames sent to a node.</summary>
    public void AcknowledgeFrames(string node, bool prefersOthers = false) =>
        Do(() => Dispatcher.Acknowledged(new LaneAck(_lanes[node].Session, ulong.MaxValue) { PrefersOthers = prefersOthers }));

    /// <summary>Simulates a node restart, which loses the client's session.</summary>
    public void Lose(string node) =>
        Do(() => Dispatcher.Links.Refused(new LaneRefused(_lanes[node].Session, "the session is not known"), Dispatcher.Now));

    public void Advance(TimeSpan time)
    {
        // Tick as the loop's timer would, with heartbeats from the connected nodes.
        for (var left = time; left > TimeSpan.Zero; left -= TimeSpan.FromMilliseconds(20))
        {
            Time.Advance(TimeSpan.FromMilliseconds(20));
            foreach (var (session, _, _) in _lanes.Values) Dispatcher.Acknowledged(new LaneAck(session, 0));
            Do(Dispatcher.Tick);
            while (RefusesProbes && Probes.TryDequeue(out var link))
                Dispatcher.Links.ProbeFailed(link, "connection refused", Dispatcher.Now);
        }
    }

    /// <summary>Advances the time while only these nodes acknowledge frames.</summary>
    public void AdvanceWith(int milliseconds, params string[] responsive)
    {
        for (; milliseconds > 0; milliseconds -= 20)
        {
            Time.Advance(TimeSpan.FromMilliseconds(20));
            Do(Dispatcher.Tick);
            foreach (var node in responsive) AcknowledgeFrames(node);
        }
    }

    /// <summary>Runs one iteration of the client's loop.</summary>
    private void Do(Action step)
    {
        step();
        Dispatcher.Pump();
    }

    /// <summary>A request's response. Fails if there is none.</summary>
    public static ClientReply ReplyOf(Task<ClientReply> request)
    {
        Assert.True(request.IsCompleted, "the request is not answered");
        return request.GetAwaiter().GetResult();
    }

    /// <summary>The write ID that the node received.</summary>
    public static WriteId IdOf(SentRequest sent) => ((WriteRequest)sent.Message).WriteId!.Value;

    public string? AddressOf(ClientRingMember member) => IsUnknown(member) ? null : $"{member.Host}:{member.Port}";

    public void Hello(string address, LaneHello hello) => Hellos[address] = hello;

    public void Send(LaneLink link, IProtocolMessage message)
    {
        if (message is LaneHello hello) Logins[link.Address] = hello.Credentials;
        if (message is not LaneFrame frame) return;
        if (frame.NeedsAck) AckRequests.Add(link.Address);
        _lanes[link.Address].Inbox.Accept(frame.ToOwned(), out var items);
        foreach (var item in items) _sent.Add(new SentRequest(link.Address, item.Number, ProtocolCodec.Decode(item.Kind, item.Body)));
        _lanes[link.Address].Outbox.Acknowledge(frame.Session, ulong.MaxValue);
    }

    public void Probe(HttpLink link) => Probes.Enqueue(link);

    public void Post(HttpLink link, IReadOnlyList<LaneItem> batch)
    {
        Batches.Enqueue((link, batch));
        _sent.AddRange(batch.Select(item => new SentRequest(link.Address, item.Number, ProtocolCodec.Decode(item.Kind, item.Body))));
    }

    public void Complete(PendingRequest request, ClientReply reply) => request.Complete(reply);

    private static byte[] KeyOf(int partition, int partitions)
    {
        for (var number = 0; ; number++)
        {
            var key = BitConverter.GetBytes(number);
            if ((int)(Token.Of(key).Value / (ulong.MaxValue / (ulong)partitions + 1)) == partition) return key;
        }
    }
}
