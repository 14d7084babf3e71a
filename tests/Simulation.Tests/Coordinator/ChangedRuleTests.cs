using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Requests in flight when their key becomes strong, or ordinary again. A, B and C own the key; A coordinates.</summary>
public sealed class ChangedRuleTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly ScriptedPort _port = new();
    private readonly Coordinator _coordinator;
    private readonly RingDocument _ring;
    private readonly string _key;

    public ChangedRuleTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("A", "B", "C");
        _ring = cluster.Simulation.Ring.Document;
        _coordinator = _port.Coordinator(A, cluster.Simulation.Ring);
    }

    [Fact]
    public void Write_that_has_a_dot_should_report_an_unknown_outcome()
    {
        Start(Put());
        AssignDot();
        Become(ConflictPolicy.Strong);
        Assert.IsType<RequestTimeout>(_port.ReplyTo(1));
        AssertNothingMoreIsAsked();
    }

    [Fact]
    public void Request_that_has_written_nothing_should_restart()
    {
        Start(new Delete(_key) { WriteId = new WriteId(Guid.Empty, 1) });
        Become(ConflictPolicy.Strong);
        Assert.Equal(new StaleRing(2), _port.ReplyTo(1));
        AssertNothingMoreIsAsked();
    }

    [Fact]
    public void Read_should_restart()
    {
        Start(new Get(_key));
        Become(ConflictPolicy.Strong);
        Assert.Equal(new StaleRing(2), _port.ReplyTo(1));
        AssertNothingMoreIsAsked();
    }

    /// <summary>The router had an older ring. Registers use a different kind of write ID.</summary>
    [Fact]
    public void Write_with_an_ordinary_id_should_be_sent_back()
    {
        Become(ConflictPolicy.Strong);
        Start(Put());
        Assert.Equal(new StaleRing(2), _port.ReplyTo(1));
    }

    [Fact]
    public void Owners_should_not_be_asked_to_vote_on_a_key_that_is_ordinary_again()
    {
        Become(ConflictPolicy.Strong);
        var id = new WriteId(Guid.Empty, HybridTimestamp.Of(1_800_000_000_000).Value);
        Start(Put() with { WriteId = id });
        _port.Take<RegisterQuery>(B);
        _port.Asks.Clear();
        Become(ConflictPolicy.Siblings);
        _port.Wait(1_000);
        _coordinator.Sweep();
        Assert.Equal(new StaleRing(3), _port.ReplyTo(1));
        AssertNothingMoreIsAsked();
    }

    /// <summary>A write that is not on a majority could be missed once the key is strong.</summary>
    [Fact]
    public void Write_should_wait_for_a_majority_once_its_key_starts_becoming_strong()
    {
        Start(Put() with { W = Consistency.One });
        Become(ConflictPolicy.BecomingStrong);
        var dotRequest = AssignDot();
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        Assert.Null(_port.ReplyTo(1));
        _coordinator.OnResponse(_port.Take<ReplicaStore>(C).Number, new ReplicaStored());
        Assert.IsType<Written>(_port.ReplyTo(1));
    }

    private Put Put() => new(_key, "v") { WriteId = new WriteId(Guid.Empty, 1) };

    private void Start(ClientRequest request) => _coordinator.Start(1, request, deadline: 10_000);

    /// <summary>Has A's store assign the write's dot.</summary>
    private ulong AssignDot()
    {
        var number = _port.Take<AssignDotRequest>(A).Number;
        var dot = new Dot(new VersionActor(A, 1), 1);
        var record = new Record(VersionVector.Empty.With(dot), [new Sibling { Dot = dot, WriteId = new WriteId(Guid.Empty, 1), Timestamp = default, Value = "v"u8.ToArray() }]);
        _coordinator.OnResponse(number, new DotAssigned(record, RecordCodec.Encode(record)));
        return number;
    }

    private void Become(ConflictPolicy policy)
    {
        _port.Asks.RemoveAll(ask => ask.Request is not AssignDotRequest);
        var epoch = _coordinator.Ring!.Epoch + 1;
        _coordinator.Ring = new Ring(_ring with
        {
            Epoch = epoch,
            ConflictRules = [new ConflictRule([], policy)],
            Partitions = [.. _ring.Partitions.Select(partition => partition with { ChangedInEpoch = epoch })],
        });
    }

    private void AssertNothingMoreIsAsked() => Assert.DoesNotContain(_port.Asks, ask => ask.Request is not AssignDotRequest);
}
