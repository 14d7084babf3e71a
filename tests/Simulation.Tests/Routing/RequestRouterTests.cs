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
    private static readonly Written Done = new(ReadOnlyMemory<byte>.Empty, "", "");

    private readonly EventQueue _events = new();
    private readonly Dictionary<int, ClientReply> _replies = [];
    private readonly Queue<(ReplicaId Target, ulong Number, WriteId? Id, long RingEpoch)> _sent = new();
    private readonly List<(ReplicaId Peer, ulong Number, long SentAt)> _probes = [];
    private readonly List<ulong> _withdrawn = [];
    private readonly HashSet<ReplicaId> _lost = [];
    private readonly HashSet<ReplicaId> _hung = [];
    private readonly ScriptedHost _host;
    private readonly RingDocument _ring;
    private readonly RequestRouter<int> _router;
    private readonly string _key;
    private Func<ReplicaId, long> _roundTripOf = _ => 0;

    public RequestRouterTests()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        _key = cluster.KeyOf("A", "B", "C");
        _ring = cluster.Simulation.Ring.Document;
        var time = new NodeClock(_events);
        _host = new ScriptedHost(cluster["D"].Id, time)
        {
            Settings = ScriptedHost.ProductionDelays with { RequestLimit = 10 },
            Ring = cluster.Simulation.Ring,
            Reaches = IsReachable,
        };
        _router = _host.Pipeline.CreateRouter(this, isWarm: () => true);
    }

    bool IRequestRouterPort<int>.TrySend(RoutedRequest<int> request)
    {
        _sent.Enqueue((request.Target, request.Number, (request.Request as WriteRequest)?.WriteId, request.RingEpoch));
        return true;
    }

    void IRequestRouterPort<int>.Probe(ReplicaId peer, ulong number, ReplicaRequest request, long deadline) =>
        _probes.Add((peer, number, _events.Now / 1_000));

    void IRequestRouterPort<int>.Withdraw(RoutedRequest<int> request) => _withdrawn.Add(request.Number);

    void IRequestRouterPort<int>.Reply(int client, ClientReply reply) => _replies.Add(client, reply);

    [Fact]
    public void Write_should_avoid_an_owner_that_has_just_restarted()
    {
        _host.Restart(A);

        Put();

        Assert.Equal(B, Assert.Single(_sent).Target);
    }

    [Fact]
    public void Write_should_go_to_its_first_owner_if_all_have_just_restarted()
    {
        _host.Restart(A, B, C);

        Put();

        Assert.Equal(A, Assert.Single(_sent).Target);
    }

    [Fact]
    public void Hedged_write_should_be_withdrawn_from_its_lane() => Assert.Equal([PutAtHungOwner().Number], _withdrawn);

    [Fact]
    public void Overdue_write_should_be_resent_to_its_coordinator_and_then_become_a_retry()
    {
        Put();
        for (var count = 0; count < WriteRetries.OverdueResendLimit; count++) Answer(A, OverdueWrites.Rejection);
        Assert.False(_sent.Peek().Id!.Value.IsRetry);
        Answer(A, OverdueWrites.Rejection);
        Assert.True(_sent.Peek().Id!.Value.IsRetry);

        // No attempt has written anything, so a failure is still certain.
        Answer(A, new PreconditionFailed("", ""));
        Assert.IsType<PreconditionFailed>(_replies[1]);
    }

    [Fact]
    public void Overdue_write_with_a_dot_should_be_resent_as_an_uncertain_retry()
    {
        Put();
        Answer(A, new RequestTimeout(0, 2) { IsOverdue = true });
        Assert.True(_sent.Peek().Id!.Value.IsRetry);
        Answer(A, new TooManySiblings(100));
        Assert.Contains("rejected (TooManySiblings)", Assert.IsType<RequestTimeout>(_replies[1]).Message, StringComparison.Ordinal);
    }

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
    public void Stamp_from_clocks_that_were_days_ahead_should_spread_neither_to_clients_nor_to_other_keys()
    {
        const ulong Forgotten = 1UL << 60;
        _router.Ring = new Ring(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        var ids = new WriteIdSource { Time = new NodeClock(_events) };
        _router.Accept(new Put(_key, "v") { WriteId = ids.NextStamp() }, 1, remaining: null);
        Answer(A, new StaleWrite(Forgotten));
        Assert.Contains("over a day ahead", Assert.IsType<BadRequest>(_replies[1]).Message, StringComparison.Ordinal);

        _replies.Clear();
        Put();
        Answer(A, new StaleWrite(Forgotten));
        Answer(A, new Written(ReadOnlyMemory<byte>.Empty, "", ""));
        Put();
        Assert.True(_sent.Peek().Id!.Value.Number <= ids.NextStamp().Number);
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

    [Fact]
    public void Write_at_a_silent_owner_should_be_hedged_and_wait_for_the_hedge()
    {
        var first = PutAtHungOwner();
        Assert.Equal((B, first.Id!.Value.AsRetry()), (_sent.Peek().Target, _sent.Peek().Id));

        // The hedge could otherwise overwrite the client's next write.
        _router.OnResponse(first.Number, Done);
        Assert.Empty(_replies);
        Answer(B, Done);
        Assert.IsType<Written>(_replies[1]);
    }

    [Fact]
    public void Read_at_a_silent_owner_should_be_hedged()
    {
        _hung.Add(A);
        _router.Accept(new Get(_key), 1, remaining: null);
        _sent.Dequeue();
        Run(220);
        Answer(B, new NotFound(default));
        Assert.IsType<NotFound>(_replies[1]);
    }

    [Fact]
    public void New_requests_should_avoid_a_silent_owner_until_it_responds_promptly()
    {
        PutAtHungOwner();
        Answer(B, Done);
        _router.Accept(new Put(_key, "v"), 2, remaining: null);
        Assert.Equal((B, false), (_sent.Peek().Target, _sent.Dequeue().Id!.Value.IsRetry));

        // The first answer is for the probe that waited through the pause.
        _hung.Clear();
        Run(10);
        _router.Accept(new Put(_key, "v"), 3, remaining: null);
        Assert.Equal(B, _sent.Dequeue().Target);
        Run(10);
        _router.Accept(new Put(_key, "v"), 4, remaining: null);
        Assert.Equal(A, _sent.Dequeue().Target);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Rejected_hedge_should_leave_the_outcome_to_the_first_attempt(bool isFirstEarlier)
    {
        var first = PutAtHungOwner();
        if (isFirstEarlier) _router.OnResponse(first.Number, Done);
        Answer(B, new PreconditionFailed("", ""));
        if (!isFirstEarlier) _router.OnResponse(first.Number, Done);
        Assert.IsType<Written>(_replies[1]);
        Assert.Equal(0, _router.Count);
    }

    [Fact]
    public void Failure_of_the_first_attempt_should_prove_nothing_if_the_hedge_was_lost()
    {
        var first = PutAtHungOwner();
        _router.OnResponse(first.Number, new PreconditionFailed("", ""));
        _sent.Dequeue();
        Lose(B);
        Answer(C, new PreconditionFailed("", ""));
        Assert.IsType<RequestTimeout>(_replies[1]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retry_should_be_forwarded_only_to_an_owner_that_answers_a_probe(bool isHung)
    {
        if (isHung) _hung.Add(A);
        _router.Accept(new Put(_key, "v") { WriteId = new WriteId(Guid.Empty, 1, IsRetry: true) }, 1, remaining: null);
        Assert.Empty(_sent);
        Run(160);
        Assert.Equal(isHung ? B : A, Assert.Single(_sent).Target);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retry_should_be_hedged_only_on_a_strong_key(bool isStrong)
    {
        if (isStrong) _router.Ring = new Ring(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        _hung.Add(B);
        Put();
        Lose(A);
        var id = _sent.Last().Id;
        _sent.Clear();
        Run(500);
        Assert.Equal(isStrong ? [(C, id)] : [], _sent.Select(sent => (sent.Target, sent.Id)));
    }

    [Fact]
    public void Rejection_of_a_hot_key_should_not_move_its_work_to_another_owner()
    {
        Put();

        Answer(A, Overloaded.Of(OverloadReason.HotKey));

        Assert.Empty(_sent);
        Assert.IsType<Overloaded>(_replies[1]);
    }

    [Fact]
    public void Requests_for_a_paced_key_should_have_a_limit_of_their_own()
    {
        Put();
        Answer(A, Done with { Siblings = PacedKeys.ManySiblings });
        _replies.Clear();

        for (var client = 0; client < 100; client++) _router.Accept(new Get(_key), client, remaining: null);
        for (var client = 100; client < 110; client++) _router.Accept(new Get("other"), client, remaining: null);

        Assert.Equal(Enumerable.Range(2, 98), _replies.Keys.Order());
        Assert.All(_replies.Values, reply => Assert.Equal(OverloadReason.HotKey, Assert.IsType<Overloaded>(reply).Reason));

        Answer(A, new NotFound(default));
        _router.Accept(new Get(_key), client: 110, remaining: null);
        Assert.DoesNotContain(110, _replies.Keys);
    }

    [Fact]
    public void Slow_strong_write_should_not_get_a_third_coordinator()
    {
        _router.Ring = new Ring(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        _hung.UnionWith([A, B]);

        Put();
        Run(900);

        Assert.Equal([A, B], _sent.Select(sent => sent.Target));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(400)]
    [InlineData(5_000)]
    public void Slow_request_should_not_be_hedged_if_all_nodes_answer_equally_fast(long roundTrip)
    {
        _roundTripOf = _ => roundTrip;
        Put();
        Run(990);
        Assert.Single(_sent);
    }

    [Fact]
    public void Distant_owner_should_not_be_silent_once_its_round_trip_is_known()
    {
        _roundTripOf = peer => peer == A ? 300 : 0;
        Put();
        Run(700);
        _sent.Clear();
        _router.Accept(new Put(_key, "v"), 2, remaining: null);
        Run(900);
        Assert.Equal(A, Assert.Single(_sent).Target);
    }

    [Fact]
    public void Pause_of_the_router_should_not_count_as_silence()
    {
        _hung.Add(A);
        Put();
        Run(70);
        Wait(600);
        Run(20);
        _hung.Clear();
        Run(200);
        Assert.Single(_sent);
    }

    [Fact]
    public void Requests_should_not_be_hedged_while_the_cluster_is_overloaded()
    {
        _router.Accept(new Get(_key), 2, remaining: null);
        foreach (var owner in (ReplicaId[])[A, B, C]) Answer(owner, new Overloaded(TimeSpan.FromMilliseconds(5)));
        _hung.Add(A);
        Put();
        Run(900);
        Assert.Single(_sent);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Strong_request_should_wait_for_owners_that_have_just_joined(bool isRead)
    {
        var key = JoinUnreachableOwners();
        _router.Accept(isRead ? new Get(key) : new Put(key, "v"), 1, remaining: null);
        RejectEveryAttempt();
        Assert.Empty(_replies);

        Run(StartingOwners.ResendMilliseconds);
        var attempt = Assert.Single(_sent);
        Assert.False(attempt.Id is { IsRetry: true });
        Answer(attempt.Target, Done);

        Assert.IsType<Written>(_replies[1]);
    }

    [Fact]
    public void Strong_write_should_be_rejected_by_its_deadline_if_the_new_owners_never_start()
    {
        _router.Accept(new Put(JoinUnreachableOwners(), "v"), 1, remaining: null);

        for (var step = 0; step < 100; step++)
        {
            RejectEveryAttempt();
            Run(10);
        }

        Assert.IsType<NotEnoughReplicas>(_replies[1]);
    }

    [Theory]
    [InlineData(StartingOwners.WindowMilliseconds, 0, false)]
    [InlineData(0, 2, false)]
    [InlineData(0, 0, true)]
    public void Strong_write_should_be_rejected_at_once_if_new_owners_would_not_help(long ringAge, int lostOwners, bool isReadOnly)
    {
        var key = JoinUnreachableOwners();
        var partition = _router.Ring!.PartitionOf(Token.Of(System.Text.Encoding.UTF8.GetBytes(key)));
        _lost.UnionWith(_router.Ring.OwnerIdsOf(partition).Take(lostOwners));
        Wait(ringAge);

        _router.Accept(new Put(key, "v"), 1, remaining: null);
        RejectEveryAttempt(isReadOnly ? CauseCode.ReadOnlyReplica : CauseCode.None);

        Assert.IsType<NotEnoughReplicas>(_replies[1]);
    }

    [Fact]
    public void Write_at_a_stalled_owner_should_be_hedged_early_and_the_next_one_should_bypass_it()
    {
        HangOwnerUnderSettledRing();
        Put();
        var first = _sent.Dequeue();
        Run(10);
        Assert.Empty(_sent);

        Run(40);
        Assert.Equal(first.Id!.Value.AsRetry(), _sent.Peek().Id);
        Answer(B, Done);
        _router.Accept(new Put(_key, "v"), 2, remaining: null);
        Assert.False(_sent.Peek().Id!.Value.IsRetry);
        Answer(B, Done);

        _hung.Clear();
        Run(30);
        _router.Accept(new Put(_key, "v"), 3, remaining: null);
        Answer(A, Done);
    }

    [Fact]
    public void Retry_should_bypass_a_stalled_owner_without_being_sent_to_it()
    {
        HangOwnerUnderSettledRing();
        _router.Accept(new Put(_key, "v") { WriteId = new WriteId(Guid.Empty, 1, IsRetry: true) }, 1, remaining: null);

        Run(50);

        Assert.Equal(B, Assert.Single(_sent).Target);
    }

    [Theory]
    [InlineData("one replica")]
    [InlineData("all replicas")]
    [InlineData("condition")]
    [InlineData("strong key")]
    [InlineData("owner down")]
    [InlineData("owner starting")]
    public void Other_writes_should_wait_until_a_stalled_owner_is_silent(string reason)
    {
        if (reason == "strong key") _router.Ring = new Ring(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        if (reason == "owner down") _lost.Add(C);
        if (reason == "owner starting") _host.Restart(C);
        HangOwnerUnderSettledRing();
        var put = reason switch
        {
            "one replica" => new Put(_key, "v") { W = Consistency.One },
            "all replicas" => new Put(_key, "v") { W = Consistency.All },
            "condition" => new Put(_key, "v") { Condition = new WriteCondition(WriteConditionKind.Exists) },
            _ => new Put(_key, "v"),
        };
        _router.Accept(put, 1, remaining: null);
        Assert.Equal(A, _sent.Dequeue().Target);

        Run(190);
        Assert.Empty(_sent);
        _router.Accept(put, 2, remaining: null);
        Assert.Equal(A, _sent.Dequeue().Target);
        Run(30);
        Assert.Equal([B, B], _sent.Select(attempt => attempt.Target));
    }

    [Fact]
    public void Slow_write_should_not_be_hedged_early_while_its_owner_answers_probes()
    {
        HangOwnerUnderSettledRing();
        _hung.Clear();
        Put();

        Run(500);

        Assert.Equal(A, Assert.Single(_sent).Target);
    }

    private void HangOwnerUnderSettledRing()
    {
        Wait(StalledOwners.SettlingFactor * 200);
        _hung.Add(A);
    }

    /// <summary>Makes all keys strong, and returns one that is moving to at least two new members.</summary>
    private string JoinUnreachableOwners()
    {
        _lost.UnionWith(Enumerable.Range(1_000, 6).Select(node => new ReplicaId((ulong)node)));
        var place = _ring.Members[0];
        var joins = _lost.Select(id => new JoinEdit(new($"n{id}", id.Value, "new", (int)id.Value, place.DataCenter, place.Rack, 1)));
        var ring = new Ring(RingChange.Apply(_ring with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] }, [.. joins]));
        _router.Ring = ring;
        return Enumerable.Range(0, 1_000).Select(number => $"key-{number}").First(key =>
            ring.WriteOwnerIdsOf(ring.PartitionOf(Token.Of(System.Text.Encoding.UTF8.GetBytes(key)))).Count(_lost.Contains) >= 2);
    }

    private void RejectEveryAttempt(CauseCode cause = CauseCode.None)
    {
        while (_sent.TryPeek(out var attempt))
            Answer(attempt.Target, new NotEnoughReplicas(2, 1) { Level = Consistency.Quorum, CauseCode = cause });
    }

    private (ulong Number, WriteId? Id) PutAtHungOwner()
    {
        _hung.Add(A);
        Put();
        var (_, number, id, _) = _sent.Dequeue();
        Run(190);
        Assert.Empty(_sent);
        Run(30);
        return (number, id);
    }

    /// <summary>Sweeps as the actor does, and answers the probes of the nodes that are not hung.</summary>
    private void Run(long milliseconds)
    {
        for (; milliseconds > 0; milliseconds -= 10)
        {
            Wait(10);
            foreach (var probe in _probes.ToList())
            {
                if (_hung.Contains(probe.Peer) || (_events.Now / 1_000) - probe.SentAt < _roundTripOf(probe.Peer)) continue;
                _probes.Remove(probe);
                _router.OnResponse(probe.Number, new ReplicaRecord(0, default));
            }
        }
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
