using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Vectored reads on three nodes without random faults. Every node owns every key, and the first one reads.</summary>
public sealed class VectorReadTests
{
    private readonly StrongCluster _cluster = new();
    private readonly List<(SimNode Peer, RegisterVectorQuery Query)> _queries = [];

    public VectorReadTests()
    {
        Put("x", "old");
        Put("y", "old");
        Simulation.Network.Drops = (_, to, message) =>
        {
            if (message is RegisterVectorQuery query) _queries.Add((to, query));
            return IsDropped(to, message);
        };
    }

    private Simulation Simulation => _cluster.Simulation;

    private SimNode Reader => _cluster.Owners[0];

    private Func<SimNode, object, bool> IsDropped { get; set; } = (_, _) => false;

    [Fact]
    public void Snapshot_should_send_one_message_to_one_peer()
    {
        Assert.Equal("old missing old old", Read("x", "absent", "y", "x"));

        var query = Assert.Single(_queries).Query;
        Assert.Equal((4, true, false), (query.Keys.Length, query.IsAtomic, query.WantsRecords));
    }

    [Fact]
    public void Key_on_which_the_majority_disagrees_should_be_unsettled()
    {
        var peer = FindPeer();
        IsDropped = (to, message) => to == peer && message is RegisterAccept or ReplicaStore or RecordPush;
        Put("x", "new", waitsForAll: false);

        Assert.Equal("unsettled old", Read("x", "y"));
    }

    [Theory]
    [InlineData(true, "unsettled old")]
    [InlineData(false, "old old")]
    public void Key_that_changes_after_its_first_look_should_be_unsettled_only_in_a_snapshot(bool isSnapshot, string expected)
    {
        var peer = FindPeer();
        IsDropped = (to, message) => to == peer && message is RegisterAccept or ReplicaStore or RecordPush;
        peer.Pause();

        var reading = Begin(new ReadKeys(KeysOf("x", "y")) { IsSnapshot = isSnapshot });
        Simulation.Wait(2);
        Put("x", "new", waitsForAll: false);
        peer.Resume();

        Assert.Equal(expected, Describe(Wait(reading)));
    }

    [Fact]
    public void Read_should_start_over_with_another_peer_and_then_avoid_the_silent_one()
    {
        var silent = FindPeer();
        silent.Pause();

        Assert.Equal("old old", Read("x", "y"));
        Assert.Equal("old old", Read("x", "y"));

        Assert.Equal([true, false, false], _queries.Select(query => query.Peer == silent));
    }

    [Fact]
    public void Read_without_a_majority_should_leave_every_key_unsettled()
    {
        IsDropped = (_, message) => message is RegisterVectorQuery;

        Assert.Equal("unsettled unsettled", Read("x", "y"));
    }

    [Fact]
    public void Missing_key_should_be_unsettled_during_a_purge()
    {
        Reader.Replica.Purges.Adopt(Token.Of("absent"u8), number: 1);

        Assert.Equal("unsettled old", Read("absent", "x"));
    }

    [Fact]
    public void Expired_key_and_key_with_an_intent_should_be_unsettled()
    {
        _cluster.Send<Written>(new Put("brief", "1") { WriteId = _cluster.Stamps.NextStamp(), TimeToLive = TimeSpan.FromMilliseconds(50) });
        var intent = new Intent(new AttemptId(Guid.Empty, 1)) { Changes = 1 };
        Assert.IsType<KeyRead>(Wait(Reader.Transactions.RouteAsync(new StageIntent(KeysOf("y")[0], intent))));
        Simulation.Wait(60);

        Assert.Equal("unsettled unsettled old", Read("brief", "y", "x"));
    }

    [Fact]
    public void Ordinary_keys_should_be_unsettled()
    {
        _cluster.SetRule(ConflictPolicy.Siblings);

        Assert.Equal("unsettled unsettled", Read("x", "y"));
        Assert.Empty(_queries);
    }

    private static ReadOnlyMemory<byte>[] KeysOf(params string[] keys) => [.. keys.Select(key => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(key)))];

    private static string Describe(ClientReply reply) => string.Join(' ', Assert.IsType<KeysRead>(reply).Registers.Select(register => register switch
    {
        null => "unsettled",
        { IsDeleted: true } => "missing",
        _ => Encoding.UTF8.GetString(register.Value.Span),
    }));

    /// <summary>The peer that the reader prefers.</summary>
    private SimNode FindPeer()
    {
        Read("x", "y");
        var peer = Assert.Single(_queries).Peer;
        _queries.Clear();
        return peer;
    }

    private void Put(string key, string value, bool waitsForAll = true)
    {
        var put = new Put(key, value) { WriteId = _cluster.Stamps.NextStamp() };
        var written = new TaskCompletionSource<ClientReply>();
        Reader.Coordinate(put, remainingMilliseconds: 1_000, written.SetResult);
        Assert.IsType<Written>(Wait(written.Task));
        if (waitsForAll) Simulation.RunUntilQuiet();
    }

    private string Read(params string[] keys) => Describe(Wait(Begin(new ReadKeys(KeysOf(keys)) { IsSnapshot = true })));

    private Task<ClientReply> Begin(ReadKeys read) => Reader.Transactions.RouteAsync(read);

    private ClientReply Wait(Task<ClientReply> reply)
    {
        Simulation.RunUntil(() => reply.IsCompleted, "the request was answered");
        return reply.Result;
    }
}
