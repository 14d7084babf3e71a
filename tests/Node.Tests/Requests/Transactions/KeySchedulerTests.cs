using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class KeySchedulerTests
{
    private readonly KeyScheduler _scheduler = new(new FourLoops());

    /// <summary>The scheduler never runs an executor.</summary>
    private readonly TransactionExecutor _executor = new(null!);

    [Fact]
    public void Key_should_stay_with_its_executor_until_its_last_transaction_has_ended()
    {
        var first = Submit("a", "b");
        var second = Submit("b");

        _scheduler.RemoveTransaction(first);
        Assert.Equal((KeyTurn.Free, KeyTurn.InTransaction), (_scheduler.TurnOf(Key("a")), _scheduler.TurnOf(Key("b"))));
        Assert.Same(_executor, _scheduler.ExecutorFor(new Transaction(_ => default) { Reads = [Key("c"), Key("b")] }));

        _scheduler.RemoveTransaction(second);
        Assert.Null(_scheduler.ExecutorFor(second.Transaction));
    }

    [Fact]
    public void Uncertain_write_should_come_before_a_transaction_and_outlive_it_and_the_queue()
    {
        var queue = _scheduler.GetOrAddQueue(Key("a"), key => new IdleQueue(key));
        var transaction = Submit("a");
        _scheduler.MarkUncertain(Key("a"));
        Assert.Equal(KeyTurn.Uncertain, _scheduler.TurnOf(Key("a")));
        Assert.Same(queue, _scheduler.QueueOf(Key("a")));
        Assert.Same(queue, _scheduler.GetOrAddQueue(Key("a"), key => new IdleQueue(key)));

        _scheduler.RemoveTransaction(transaction);
        _scheduler.RemoveQueue(queue);
        Assert.True(_scheduler.IsUncertain(Key("a")));

        _scheduler.MarkSettled(Key("a"));
        Assert.Equal(KeyTurn.Free, _scheduler.TurnOf(Key("a")));
    }

    [Fact]
    public void Each_uncertain_key_should_be_listed_and_counted_once()
    {
        var keys = Enumerable.Range(0, 40).Select(number => Key($"key{number}")).ToList();
        Submit("key0", "other");
        keys.ForEach(_scheduler.MarkUncertain);
        var bytes = _scheduler.UncertainBytes;

        keys.ForEach(_scheduler.MarkUncertain);
        Assert.Equal((bytes, 40, 15), (_scheduler.UncertainBytes, _scheduler.ListUncertain().Count, _scheduler.ListUncertain(15).Count));

        keys.ForEach(_scheduler.MarkSettled);
        keys.ForEach(_scheduler.MarkSettled);
        Assert.Equal((0, 0), (_scheduler.UncertainBytes, _scheduler.ListUncertain().Count));
    }

    private static byte[] Key(string name) => Encoding.UTF8.GetBytes(name);

    private SubmittedTransaction Submit(params string[] writes)
    {
        var transaction = new Transaction(_ => default) { Writes = [.. writes.Select(name => (ReadOnlyMemory<byte>)Key(name))] };
        var member = new SubmittedTransaction(transaction, startedAt: 0, deadline: 0);
        _scheduler.AddTransaction(member, _executor);
        return member;
    }

    private sealed class IdleQueue(byte[] key) : OneKeyQueue(key);

    private sealed class FourLoops : IEventLoops
    {
        public int LoopCount => 4;

        public int CallingLoop => throw new NotSupportedException();

        public int LoopOf(Token token) => (int)(token.Value % 4);

        public ValueTask<TResult> CallAsync<T, TResult>(int loop, Func<T, ValueTask<TResult>> function, T argument) =>
            throw new NotSupportedException();
    }
}
