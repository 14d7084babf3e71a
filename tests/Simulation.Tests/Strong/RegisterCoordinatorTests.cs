using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Paxos interleavings that random runs rarely reach. A, B and C are the key's replicas.</summary>
public sealed class RegisterCoordinatorTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);
    private static readonly Guid Anna = new(1, 0, 0, new byte[8]);
    private static readonly Guid Ben = new(2, 0, 0, new byte[8]);

    private readonly ScriptedCluster _cluster = new();
    private readonly ScriptedRegisters _scripted;
    private readonly string _key;

    public RegisterCoordinatorTests()
    {
        _key = _cluster.KeyOf("A", "B", "C");
        _scripted = new ScriptedRegisters(_cluster.Simulation.Ring);
    }

    [Fact]
    public void First_write_should_take_two_round_trips_and_the_next_one()
    {
        var first = _scripted.Send(Put("a", Anna, 1));
        Assert.Equal(nameof(RegisterPrepare), _scripted.Asked);
        _scripted.Answer(A, B, C);
        Assert.Equal("0000000000000001", Assert.IsType<Written>(Assert.Single(first)).ETag);

        var second = _scripted.Send(Put("b", Anna, 2));
        Assert.Equal(nameof(RegisterAccept), _scripted.Asked);
        _scripted.Answer(A, B);
        Assert.Equal("0000000000000002", Assert.IsType<Written>(Assert.Single(second)).ETag);
    }

    [Fact]
    public void Response_should_omit_the_metadata_that_the_client_does_not_use()
    {
        var write = _scripted.Send(Put("a", Anna, 1) with { OmitsMetadata = true });
        _scripted.Answer(A, B, C);
        var read = _scripted.Send(new Get(_key) { OmitsMetadata = true });
        _scripted.Answer(A, B, C);

        var found = Assert.IsType<Found>(Assert.Single(read));
        Assert.Equal(["a"], ScriptedCluster.ValuesOf(found));
        Assert.Equal(("", ""), (Assert.IsType<Written>(Assert.Single(write)).ETag, found.ETag));
    }

    [Fact]
    public void Requests_that_come_during_a_round_should_share_the_next_one()
    {
        _scripted.Send(Put("a", Anna, 1));
        var replies = Enumerable.Range(10, 20).Select(writer => _scripted.Send(Put("b", new Guid(writer, 0, 0, new byte[8]), 2))).ToList();
        Assert.Equal(3, _scripted.Asks.Count);
        _scripted.Answer(A, B, C);
        var versions = replies.Select(reply => Assert.IsType<Written>(Assert.Single(reply)).Version);
        Assert.Equal(Enumerable.Range(2, 20).Select(revision => $"{revision}"), versions);
    }

    /// <summary>
    /// The register accepted under the ballot may be chosen, and a second register under the same ballot would contradict it.
    /// </summary>
    [Fact]
    public void Promise_should_serve_only_one_write_whatever_the_outcome()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        var second = _scripted.Send(Put("b", Anna, 2));
        _scripted.AnswerInVain(A);
        _scripted.Lose(B, C);
        _scripted.Wait(_scripted.Coordinator.Environment.DefaultTimeoutMilliseconds);
        _scripted.Wait(100);
        Assert.Equal(nameof(RegisterPrepare), _scripted.Asked);
        _scripted.Answer(B, C);
        Assert.Equal("2", Assert.IsType<Written>(Assert.Single(second)).Version);
    }

    /// <summary>A key's proposer is removed after its last request, while its ballots may still be in flight.</summary>
    [Fact]
    public void Process_should_not_use_a_ballot_again()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(B, C);
        var accept = (RegisterAccept)_scripted.Asks.First(ask => ask.Request is RegisterAccept).Request;
        _scripted.Lose(A, B, C);
        Assert.NotNull(_scripted.Coordinator.Promises.Take(RowKey.Of(Put("", Anna, 1).Key.Span)));

        _scripted.Send(Put("b", Ben, 2));
        var prepare = (RegisterPrepare)_scripted.Asks[0].Request;
        Assert.True(prepare.Ballot > RegisterCodec.Decode(accept.Record).Promised);
    }

    [Fact]
    public void Condition_should_be_rejected_without_a_write_if_the_replicas_agree()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        _scripted.Coordinator.Promises.Take(RowKey.Of(Put("", Anna, 1).Key.Span));
        var refused = _scripted.Send(Put("b", Ben, 2) with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) });
        Assert.Equal(nameof(RegisterPrepare), _scripted.Asked);
        _scripted.Answer(A, B);
        Assert.Equal("0000000000000001", Assert.IsType<PreconditionFailed>(Assert.Single(refused)).ETag);
        Assert.Equal(nameof(RegisterPrepare), _scripted.Asked);
    }

    /// <summary>The replicas reported their state before the request arrived. Another coordinator may have changed the key since.</summary>
    [Fact]
    public void Condition_should_not_be_rejected_based_on_responses_that_predate_it()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        _scripted.Coordinator.Promises.Take(RowKey.Of(Put("", Anna, 1).Key.Span));
        var early = _scripted.Send(Put("b", Ben, 2) with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) });
        var late = _scripted.Send(Put("c", Anna, 3) with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) });
        _scripted.Answer(A, B);
        Assert.IsType<PreconditionFailed>(Assert.Single(early));
        Assert.IsType<PreconditionFailed>(Assert.Single(late));
        Assert.Contains(_scripted.Asks, ask => ask.Request is RegisterAccept);
    }

    [Fact]
    public void Read_should_write_nothing_if_a_majority_agrees()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B);
        _scripted.Lose(C);
        var read = _scripted.Send(new Get(_key));
        _scripted.Answer(A, B);
        Assert.Equal(["a"], ScriptedCluster.ValuesOf(Assert.IsType<Found>(Assert.Single(read))));
        Assert.Equal(nameof(ReplicaRead), _scripted.Asked);
    }

    /// <summary>Only one replica has the newest value. It may not be chosen yet, so the read runs consensus before returning it.</summary>
    [Fact]
    public void Read_should_run_consensus_if_the_replicas_disagree()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        _scripted.Send(Put("b", Anna, 2));
        _scripted.AnswerInVain(C);
        _scripted.Restart();

        var read = _scripted.Send(new Get(_key));
        _scripted.Answer(B, C);
        Assert.Contains(_scripted.Asks, ask => ask.Request is RegisterAccept);
        Assert.Equal(["b"], ScriptedCluster.ValuesOf(Assert.IsType<Found>(Assert.Single(read))));
    }

    [Fact]
    public void Request_should_be_rejected_at_once_if_too_few_replicas_can_be_reached()
    {
        var (write, read) = (_scripted.Send(Put("a", Anna, 1)), _scripted.Send(new Get(_key)));
        _scripted.Coordinator.OnPeerLost(B);
        Assert.Empty(write);
        _scripted.Coordinator.OnPeerLost(C);
        Assert.Equal(new NotEnoughReplicas(2, 1) { Level = Consistency.Quorum }, Assert.Single(write));
        Assert.Equal(new NotEnoughReplicas(2, 1) { Level = Consistency.Quorum }, Assert.Single(read));
    }

    [Fact]
    public void Write_that_may_have_taken_effect_should_not_be_rejected()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        var write = _scripted.Send(Put("b", Anna, 2));
        Assert.Equal(nameof(RegisterAccept), _scripted.Asked);
        _scripted.Coordinator.OnPeerLost(B);
        _scripted.Coordinator.OnPeerLost(C);
        Assert.Empty(write);
        _scripted.Lose(A, B, C);
        _scripted.Wait(100);
        _scripted.Answer(A, C);
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Fact]
    public void Possibly_evicted_write_should_fail_definitely_only_if_it_was_sent_once()
    {
        foreach (var writer in Enumerable.Range(10, Register.RememberedLimit + 1)) _scripted.Send(Put("a", new Guid(writer, 0, 0, new byte[8]), 5));
        _scripted.Answer(A, B, C);
        var (once, again) = (_scripted.Send(Put("b", Ben, 4)), _scripted.Send(Put("b", Ben, 4) with { WriteId = new WriteId(Ben, 4, IsRetry: true) }));
        _scripted.Answer(A, B, C);
        Assert.Equal(new StaleWrite(5), Assert.Single(once));
        Assert.Equal(RequestTimeout.ExpiredWriteId, Assert.IsType<RequestTimeout>(Assert.Single(again)).Cause);
    }

    [Theory]
    [InlineData(100, 500)]
    [InlineData(100_000, 2_500)]
    public void Accept_should_be_resent_later_if_its_record_is_large(int valueBytes, int resentAfterMilliseconds)
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);

        var write = _scripted.Send(Put(new string('x', valueBytes), Anna, 2));

        AssertResentAfter(resentAfterMilliseconds, nameof(RegisterAccept));
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Theory]
    [InlineData(100, 500)]
    [InlineData(100_000, 2_500)]
    public void Prepare_should_be_resent_later_if_its_responses_are_large(int valueBytes, int resentAfterMilliseconds)
    {
        _scripted.Send(Put(new string('x', valueBytes), Anna, 1));
        _scripted.Answer(A, B, C);
        _scripted.Renew();

        var write = _scripted.Send(Put("a", Anna, 2));

        AssertResentAfter(resentAfterMilliseconds, nameof(RegisterPrepare));
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Fact]
    public void Request_should_be_resent_when_the_replicas_change()
    {
        var write = _scripted.Send(Put("a", Anna, 1));
        _scripted.Lose(A, B, C);
        var ring = _scripted.Coordinator.Ring.Document;
        var partitions = ring.Partitions.Select(partition => partition with { ChangedInEpoch = 2 });
        _scripted.Coordinator.Ring = new Ring(ring with { Epoch = 2, Partitions = [.. partitions] });
        _scripted.Wait(100);
        _scripted.Answer(A, B);
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Fact]
    public void Settled_key_should_be_left_alone()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        var settled = Settle();
        _scripted.Answer(A, B);
        Assert.Null(Assert.Single(settled));
        Assert.Equal(nameof(RegisterQuery), _scripted.Asked);
    }

    /// <summary>An earlier prepare could still lead to an accepted register.</summary>
    [Fact]
    public void Key_with_an_open_promise_should_be_settled_by_a_higher_ballot()
    {
        _scripted.Send(Put("a", Anna, 1));
        _scripted.Answer(A, B, C);
        _scripted.Restart();
        _scripted.Send(Put("b", Anna, 2));
        _scripted.Answer(A, B, C);
        _scripted.Wait(100);
        _scripted.AnswerInVain(A, B, C);
        _scripted.Restart();
        var settled = Settle();
        _scripted.Answer(A, B);
        Assert.Null(Assert.Single(settled));
        Assert.Contains(_scripted.Asks, ask => ask.Request is RegisterPrepare);
    }

    [Fact]
    public void Key_should_be_settled_only_under_the_ring_that_was_named()
    {
        var (port, ring, answers) = (new ScriptedPort(), new ScriptedCluster().Simulation.Ring, new List<RequestFailure?>());
        var key = Put("", Anna, 1).Key;
        port.Coordinator(A, null).Settle(key, ringEpoch: 0, answers.Add);
        port.Coordinator(A, ring).Settle(key, ring.Epoch + 1, answers.Add);
        Assert.All(answers, answer => Assert.IsType<NotReady>(answer));
        Assert.Equal(2, answers.Count);

        // Keys are ordinary in this ring, and ordinary keys need no settling.
        port.Coordinator(A, ring).Settle(key, ring.Epoch, answers.Add);
        Assert.Null(answers[^1]);
        Assert.Empty(port.Asks);
    }

    /// <summary>
    /// A replica that loses its rows also forgets its promises, which a coordinator may still rely on. A new ring voids them. Without it,
    /// two writes replace the same version, a bug that almost no seed reaches.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Forgotten_promise_should_lose_a_write_unless_there_is_a_new_ring(bool isNew)
    {
        _scripted.Send(Put("first", Anna, 1));
        _scripted.Answer(A, B, C);
        var isFirst = new WriteCondition(WriteConditionKind.ETagIs, Register.ETagOf(1));
        var late = _scripted.Another();
        late.Send(new Get(_key));
        late.Answer(A, B, C);
        var second = late.Send(Put("late", Ben, 2) with { Condition = isFirst });
        late.Answer(B);

        _scripted.Forget(B);
        if (isNew) _scripted.Renew();
        var settled = Settle();
        _scripted.Lose(B);
        _scripted.Answer(A, C);
        Assert.Null(Assert.Single(settled));
        var acknowledged = _scripted.Send(Put("second", Anna, 3) with { Condition = isFirst });
        _scripted.Answer(B, C);
        Assert.IsType<Written>(Assert.Single(acknowledged));

        late.Answer(A, B, C);
        late.Coordinator.Ring = _scripted.Coordinator.Ring;
        late.Wait(100);
        late.Answer(A, B, C);
        Assert.IsType(isNew ? typeof(PreconditionFailed) : typeof(Written), Assert.Single(second));
    }

    private List<RequestFailure?> Settle()
    {
        var settled = new List<RequestFailure?>();
        _scripted.Coordinator.Settle(Put("", Anna, 1).Key, settled.Add);
        return settled;
    }

    private Put Put(string value, Guid writer, ulong stamp) => new(_key, value) { WriteId = new WriteId(writer, stamp) };

    private void AssertResentAfter(int milliseconds, string request)
    {
        _scripted.Answer(A);
        _scripted.Lose(B, C);
        _scripted.Wait(milliseconds - 1);
        Assert.Empty(_scripted.Asks);

        _scripted.Wait(1);
        Assert.Equal(request, _scripted.Asked);
        _scripted.Answer(A, B);
    }
}
