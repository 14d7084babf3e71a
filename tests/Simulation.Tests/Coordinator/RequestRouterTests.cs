using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Drives D's router with scripted coordinator responses, to cover interleavings that are rare in the simulation. A, B and C own the key.
/// </summary>
public sealed class RequestRouterTests : IRequestRouterPort<int>
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly EventQueue _events = new();
    private readonly Dictionary<int, ClientReply> _replies = [];
    private readonly Queue<(ReplicaId Target, ulong Number, WriteId? Id, long RingEpoch)> _sent = new();
    private readonly HashSet<ReplicaId> _lost = [];
    private readonly RingDocument _ring;
    private readonly RequestRouter<int> _router;
    private readonly string _key;

    public RequestRouterTests()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        _key = cluster.KeyOf("A", "B", "C");
        _ring = cluster.Simulation.Ring.Document;
        var time = new NodeClock(_events);
        _router = new RequestRouter<int>(
            new RequestRouterEnvironment(
                cluster["D"].Id, IsReachable, IsReachable, _ => false, () => null, time, 1 << 20, TimeSpan.FromSeconds(1),
                new Admission(10, TimeSpan.FromSeconds(1), time)),
            this)
        {
            Ring = cluster.Simulation.Ring,
        };
    }

    bool IRequestRouterPort<int>.TrySend(RoutedRequest<int> request)
    {
        _sent.Enqueue((request.Target, request.Number, (request.Request as WriteRequest)?.WriteId, request.RingEpoch));
        return true;
    }

    void IRequestRouterPort<int>.Reply(int client, ClientReply reply) => _replies.Add(client, reply);

    [Fact]
    public void Request_rejected_by_a_newer_ring_should_restart_when_that_ring_arrives()
    {
        Put();
        Answer(A, new StaleRing(2));
        Assert.Empty(_sent);
        _router.Ring = new Ring(_ring with { Epoch = 2 });
        var (target, number, id, epoch) = _sent.Dequeue();
        Assert.Equal((A, false, 2), (target, id!.Value.IsRetry, epoch));
        _router.OnResponse(number, new Written(ReadOnlyMemory<byte>.Empty, "", ""));
        Assert.IsType<Written>(_replies[1]);
    }

    /// <summary>A strong key has many writers, and other nodes' clocks are ahead.</summary>
    [Fact]
    public void Write_with_an_old_timestamp_should_get_a_later_one_unless_it_may_have_been_applied()
    {
        const ulong Forgotten = 1UL << 60;
        _router.Ring = new Ring(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        Put();
        Answer(A, new StaleWrite(Forgotten));
        Assert.Equal((A, false, true), (_sent.Peek().Target, _sent.Peek().Id!.Value.IsRetry, _sent.Peek().Id!.Value.Number > Forgotten));
        Lose(A);
        _sent.Dequeue();
        Answer(B, new StaleWrite(Forgotten * 2));
        Assert.IsType<RequestTimeout>(_replies[1]);
    }

    [Fact]
    public void Write_whose_key_became_strong_should_get_a_new_id_unless_it_may_have_been_applied()
    {
        var strong = new Ring(_ring with { Epoch = 2, ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        Put();
        Assert.False(RegisterWriters.HasTimestamp(_sent.Peek().Id));
        Answer(A, new StaleRing(2));
        _router.Ring = strong;
        Assert.True(RegisterWriters.HasTimestamp(_sent.Dequeue().Id));

        _router.Ring = new Ring(_ring with { Epoch = 3 });
        _router.Accept(new Put(_key, "v"), 2, remaining: null);
        _sent.Dequeue();
        _router.Ring = new Ring(strong.Document with { Epoch = 4 });
        _router.OnPeerLost(A);
        Assert.IsType<RequestTimeout>(_replies[2]);
    }

    [Fact]
    public void Request_rejected_by_a_ring_already_adopted_should_restart_immediately()
    {
        Put();
        _router.Ring = new Ring(_ring with { Epoch = 2 });
        Answer(A, new StaleRing(2));
        Assert.Equal((A, 2), (_sent.Peek().Target, _sent.Peek().RingEpoch));
    }

    [Fact]
    public void Request_waiting_for_an_owners_newer_ring_should_continue_when_that_owner_is_lost()
    {
        Put();
        Answer(A, new StaleRing(2));
        Lose(A);
        // A rejected the write, so it did not apply it.
        Assert.Equal((B, false), (_sent.Peek().Target, _sent.Peek().Id!.Value.IsRetry));
        Answer(B, new NotReady("it is stopping"));
        Lose(B);
        Answer(C, new PreconditionFailed("", ""));
        Assert.IsType<PreconditionFailed>(_replies[1]);
    }

    [Fact]
    public void Request_that_times_out_waiting_for_a_ring_should_not_report_an_unknown_outcome()
    {
        Put();
        Answer(A, new StaleRing(2));
        Wait(1_101);
        Assert.Equal(new StaleRing(2), _replies[1]);
        Assert.Equal(0, _router.Count);
    }

    [Fact]
    public void Overload_should_not_spill_over_to_non_owners()
    {
        Put();
        foreach (var owner in (ReplicaId[])[A, B, C]) Answer(owner, new Overloaded(TimeSpan.FromMilliseconds(5)));
        Assert.Empty(_sent);
        Assert.IsType<Overloaded>(_replies[1]);
    }

    [Fact]
    public void Write_that_a_lost_owner_may_have_applied_should_never_be_reported_as_failed()
    {
        Put();
        Lose(A);
        _sent.Dequeue();
        Assert.True(_sent.Peek().Id!.Value.IsRetry);
        Answer(B, new PreconditionFailed("", ""));
        Assert.IsType<RequestTimeout>(_replies[1]);
    }

    [Fact]
    public void Requests_should_end_soon_after_their_own_deadlines()
    {
        _router.Accept(new Get(_key), 1, TimeSpan.FromMilliseconds(500));
        _router.Accept(new Get(_key), 2, TimeSpan.FromMilliseconds(200));
        Wait(301);
        Assert.Equal([2], _replies.Keys);
        Wait(299);
        Assert.Equal([2], _replies.Keys);
        Wait(1);
        Assert.Equal([2, 1], _replies.Keys);
    }

    private bool IsReachable(ReplicaId replica) => !_lost.Contains(replica);

    private void Put() => _router.Accept(new Put(_key, "v"), 1, remaining: null);

    private void Answer(ReplicaId from, ClientReply reply)
    {
        var (target, number, _, _) = _sent.Dequeue();
        Assert.Equal(from, target);
        _router.OnResponse(number, reply);
    }

    private void Lose(ReplicaId replica)
    {
        _lost.Add(replica);
        _router.OnPeerLost(replica);
    }

    private void Wait(long milliseconds)
    {
        _events.After(milliseconds * 1_000, () => { });
        _events.Step();
        _router.Sweep();
    }
}
