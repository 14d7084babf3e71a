using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One coordinator and model replicas that respond in a random order; N=3, R=2. It is cheap enough for hundreds of nodes and many keys.
/// </summary>
internal sealed class ListingCluster : ICoordinatorPort
{
    public const long TimeoutMilliseconds = 1_000;

    private readonly EventQueue _events = new();
    private readonly Random _random;
    private readonly List<(ReplicaId Node, ulong Number, ReplicaRequest Request)> _inFlight = [];
    private readonly Dictionary<ReplicaId, SortedList<string, byte[]>> _records = [];
    private ClientReply? _reply;

    public ListingCluster(int nodes = 3, int partitions = 16, int seed = 1)
    {
        _random = new Random(seed);
        var members = Enumerable.Range(1, nodes)
            .Select(number => new RingMember($"n{number}", new ReplicaId((ulong)number), $"n{number}", 1, "", "", 1, RingMemberState.Member));
        var ring = new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]),
            Epoch = 1,
            Members = [.. members],
            Partitions = [.. Enumerable.Range(0, partitions).Select(first => new Partition([first % nodes, (first + 1) % nodes, (first + 2) % nodes], 1))],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
        foreach (var member in ring.Members) _records.Add(member.ReplicaId, new SortedList<string, byte[]>(StringComparer.Ordinal));
        var host = new ScriptedHost(Replica(1), new NodeClock(_events))
        {
            Settings = ScriptedHost.ProductionDelays with { RequestLimit = 10, HedgeAfterMilliseconds = 20 },
            Ring = new Ring(Rings.Finalized(ring)),
        };
        Coordinator = host.CreateCoordinator(this);
    }

    public Coordinator Coordinator { get; }

    /// <summary>The nodes that never respond.</summary>
    public HashSet<ReplicaId> Silent { get; } = [];

    /// <summary>Sees each response, and may replace it.</summary>
    public Func<ReplicaId, ReplicaRequest, ReplicaReply, ReplicaReply> Script { get; set; } = (_, _, reply) => reply;

    public List<(ReplicaId Node, ReplicaRequest Request)> Sent { get; } = [];

    public static ReplicaId Replica(int number) => new((ulong)number);

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Writes a value, or a tombstone if it is null, to two random owners. It supersedes the earlier writes.</summary>
    public void Write(string key, string? value = "value", long? expiresAt = null)
    {
        var owners = Coordinator.Ring!.OwnerIdsOf(Coordinator.Ring.PartitionOf(Token.Of(Bytes(key)))).ToArray();
        var counter = 1 + owners.Max(owner => _records[owner].TryGetValue(key, out var held) ? RecordCodec.Decode(held).Siblings[0].Dot.Counter : 0);
        var version = new Sibling
        {
            Dot = new Dot(new VersionActor(Replica(1), 1), counter),
            WriteId = new WriteId(Guid.Empty, counter),
            Timestamp = HybridTimestamp.Of(1),
            Value = Bytes(value ?? ""),
            IsTombstone = value is null,
            ExpiresAtUnixMilliseconds = expiresAt,
        };
        var record = RecordCodec.Encode(new Record(VersionVector.Of(new VectorEntry(version.Dot.Actor, counter)), [version]));
        _random.Shuffle(owners);
        foreach (var owner in owners.Take(2)) _records[owner][key] = record;
    }

    /// <summary>Runs a request to completion. Time passes only while all responses are outstanding.</summary>
    public ClientReply Ask(IClientRequest request)
    {
        _reply = null;
        _inFlight.Clear();
        Coordinator.Start(1, request, Coordinator.Now + TimeoutMilliseconds);
        while (_reply is null)
        {
            if (_inFlight.Count == 0)
            {
                Wait(10);
                continue;
            }

            var position = _random.Next(_inFlight.Count);
            var (node, number, sent) = _inFlight[position];
            _inFlight.RemoveAt(position);
            Coordinator.OnResponse(number, Script(node, sent, Respond(_records[node], sent)));
        }

        Assert.Equal(0, Coordinator.Count);
        return _reply;
    }

    /// <summary>Reads all pages of a listing.</summary>
    public List<KeyPage> Pages(ListKeys request)
    {
        var pages = new List<KeyPage>();
        do
        {
            pages.Add(Assert.IsType<KeyPage>(Ask(request)));
            Assert.InRange(pages[^1].Rows.Length, 0, request.Limit);
            request = request with { From = pages[^1].Next };
        }
        while (!request.From.IsEmpty);

        return pages;
    }

    public List<string> Keys(ListKeys request) => [.. Pages(request).SelectMany(page => page.Rows).Select(row => Text(row.Key))];

    public void Wait(long milliseconds)
    {
        _events.After(milliseconds * 1_000, () => { });
        _events.Step();
        Coordinator.Sweep();
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        Sent.Add((replica, request));
        if (!Silent.Contains(replica)) _inFlight.Add((replica, number, request));
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply) => _reply = reply;

    /// <summary>The model's index keeps deleted keys, which a real index may also do.</summary>
    private static ReplicaReply Respond(SortedList<string, byte[]> records, ReplicaRequest request)
    {
        switch (request)
        {
            case ReplicaKeyScan scan:
                var (from, until) = (Text(scan.From), Text(scan.Until));
                var keys = records.Keys.SkipWhile(key => string.CompareOrdinal(key, from) < 0)
                    .TakeWhile(key => until.Length == 0 || string.CompareOrdinal(key, until) < 0)
                    .Take(scan.LimitKeys + 1).Select(key => (ReadOnlyMemory<byte>)Bytes(key)).ToList();
                return new ReplicaKeys([.. keys.Take(scan.LimitKeys)], IsEnd: keys.Count <= scan.LimitKeys);
            case ReplicaRead read:
                return records.TryGetValue(Text(read.Key), out var record) ? new ReplicaRecord(1, record) : new ReplicaRecord(0, default);
            case ReplicaScan scan:
                var rows = records.Select(row => new ReplicaRow(RowKey.Of(Bytes(row.Key)), row.Value))
                    .Where(row => new KeyBounds(scan.From, scan.Until).Contains(row.RowKey))
                    .Where(row => RowKey.KeyOf(row.RowKey).Span.StartsWith(scan.KeyPrefix.Span))
                    .OrderBy(row => row.RowKey, Comparer<ReadOnlyMemory<byte>>.Create(KeyBounds.Compare)).ToList();
                return new ReplicaRows([.. rows.Take(scan.LimitRows)], IsEnd: rows.Count <= scan.LimitRows);
            default:
                throw new InvalidOperationException($"A listing sent {request}.");
        }
    }
}
