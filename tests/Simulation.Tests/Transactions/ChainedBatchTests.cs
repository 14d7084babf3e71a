using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Batches that queue behind each other on a cluster without random faults. All times are simulated.</summary>
public sealed class ChainedBatchTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly Simulation _cluster = Simulation.With(Faults.None, seed: 1, nodes: 3, isModelled: false);

    public ChainedBatchTests()
    {
        _cluster.Ring = new Ring(_cluster.Ring.Document with { Epoch = 2, ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        _cluster.Settle();
        Wait(Begin(new Put("hot", "0"), new Put("other", "old")));
        _cluster.Wait(100);
    }

    private SimNode A => _cluster.Nodes[0];

    private SimNode B => _cluster.Nodes[1];

    [Fact]
    public void Hot_key_should_take_one_round_per_batch()
    {
        var before = AcceptedRoundOf("hot");

        Wait(IncrementInTurnAsync(batches: 10));
        _cluster.Wait(100);

        Assert.Equal(11UL, AcceptedRoundOf("hot") - before);
        Assert.Equal("10", ValueOf(Wait(B.Transactions.RouteAsync(new Get("hot")))));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Chain_should_let_other_readers_and_writers_in()
    {
        var chain = IncrementInTurnAsync(batches: 100);
        _cluster.Wait(20);

        Assert.IsType<Found>(Wait(B.Transactions.RouteAsync(new Get("hot"))));
        Assert.IsType<Added>(Wait(B.Transactions.RouteAsync(new Add("hot", 1_000))));
        Assert.False(chain.IsCompleted);
        Wait(chain);
        Assert.Equal("1100", ValueOf(Wait(B.Transactions.RouteAsync(new Get("hot")))));
    }

    /// <summary>With the planted bug, a validation confirms the carried value without looking at the key.</summary>
    [Theory]
    [InlineData(false, typeof(Transacted))]
    [InlineData(true, typeof(ConditionFailed))]
    public void Batch_that_writes_nothing_should_not_answer_from_a_carried_value(bool hasBug, Type expected)
    {
        Task<ClientReply>? second = null;
        ClientReply? carried = null;
        _cluster.InterceptStep = async (_, request, send) =>
        {
            var reply = await send(request);
            if (hasBug && request is ReadKey { IsValidation: true } read && read.Key.Span.SequenceEqual("other"u8))
            {
                carried ??= reply;
                return carried;
            }

            if (second is null && request is Put decision && Decision.Decode(decision.Value).Keys.Count > 0)
            {
                // The first batch has read the key and has committed. The second begins after the key has been deleted.
                Assert.IsType<Deleted>(await B.Transactions.RouteAsync(new Delete("other")));
                second = A.Transactions.Handler.RunAsync(new Transact([TransactionCondition.DoesNotExist("other")], [new Put("hot", "2")]), Timeout);
            }

            return reply;
        };

        Assert.IsType<Transacted>(Wait(Begin(new Get("other"), new Put("hot", "1"))));

        Assert.IsType(expected, Wait(second!));
    }

    [Fact]
    public void Coordinator_should_not_apply_the_steps_of_keys_that_have_another_first_owner()
    {
        var keys = Enumerable.Range(0, 12).Select(number => Encoding.UTF8.GetBytes($"key{number}")).ToList();
        var ids = new NodeWriter(A.Time, _cluster.Chance.Guid);
        var intent = new Intent(new AttemptId(_cluster.Chance.Guid(), 1)) { Changes = 1 };
        var vector = new StepVector([.. keys.Select(key => new StageIntent(key, intent) { WriteId = ids.Next() })]);
        var owners = keys.ConvertAll(key => Routing.FirstOwnerOf(_cluster.Ring, Token.Of(key)));

        var results = Assert.IsType<StepResults>(Wait(A.Transactions.RouteAsync(vector))).Results;

        Assert.Equal(owners.Select(owner => owner == owners[0] ? StepOutcome.Done : StepOutcome.NotApplied), results.Select(one => one.Outcome));
        Assert.Contains(results, result => result.Outcome == StepOutcome.NotApplied);
    }

    [Fact]
    public void Transaction_should_send_one_vector_to_each_first_owner_in_each_phase()
    {
        List<IProtocolMessage> sent = [];
        _cluster.InterceptStep = (_, request, send) =>
        {
            sent.Add(request);
            return send(request);
        };

        Assert.IsType<Transacted>(Wait(Begin([.. Enumerable.Range(0, 60).Select(number => new Put($"key{number}", "1"))])));
        _cluster.Wait(100);

        Assert.Equal(6, sent.OfType<StepVector>().Count());
        Assert.Equal(120, sent.OfType<StepVector>().Sum(vector => vector.Steps.Length));
        Assert.DoesNotContain(sent, request => request is StageIntent or ResolveIntent);
    }

    [Fact]
    public void Key_should_remember_one_writer_for_the_vectored_and_the_single_steps_of_a_node()
    {
        Wait(IncrementInTurnAsync(batches: 10));
        _cluster.Wait(100);
        Wait(IncrementInTurnAsync(batches: 1));
        _cluster.Wait(100);

        Assert.Single(RecordOf("hot").Register.Remembered);
    }

    [Fact]
    public void Retry_of_a_vectored_stage_should_find_its_intent()
    {
        var intent = new Intent(new AttemptId(_cluster.Chance.Guid(), 1)) { Changes = 1 };
        var id = new NodeWriter(A.Time, _cluster.Chance.Guid).Next();
        var stage = new StageIntent("hot"u8.ToArray(), intent) { WriteId = id, IsFromNode = true };
        var first = Assert.IsType<StepResults>(Wait(A.Transactions.RouteAsync(new StepVector([stage]))));
        Assert.Equal(StepOutcome.Done, Assert.Single(first.Results).Outcome);

        var retry = Wait(A.Transactions.RouteAsync(stage with { WriteId = id.AsRetry() }));

        Assert.Equal(StepStatus.Done, Assert.IsType<KeyRead>(retry).Status);
    }

    private static string ValueOf(ClientReply reply) => Encoding.UTF8.GetString(Assert.IsType<Found>(reply).Value.Span);

    /// <summary>Each increment is submitted as soon as the previous one has its response.</summary>
    private async Task IncrementInTurnAsync(int batches)
    {
        for (var batch = 0; batch < batches; batch++)
            Assert.IsType<Transacted>(await Begin(new Add("hot", 1), new Add("warm", 1)).ConfigureAwait(false));
    }

    private ulong AcceptedRoundOf(string key) => RecordOf(key).Accepted.Round;

    private RegisterRecord RecordOf(string key) => RegisterCodec.Decode(A.Disk.RowOf(RowKey.Of(Encoding.UTF8.GetBytes(key)))!.Value);

    private Task<ClientReply> Begin(params ClientRequest[] operations)
    {
        // The first step is sent from here. Under xUnit's context, an interceptor would continue outside the simulation's thread.
        SynchronizationContext.SetSynchronizationContext(null);
        return A.Transactions.Handler.RunAsync(new Transact([], [.. operations]), Timeout);
    }

    private T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.Result;
    }

    private void Wait(Task task)
    {
        _cluster.RunUntil(() => task.IsCompleted, "the request had its response");
        task.GetAwaiter().GetResult();
    }
}
