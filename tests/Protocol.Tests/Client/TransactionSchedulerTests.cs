using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The first commit waits at a gate, so all calls that start before it opens are queued behind that commit.</summary>
public sealed class TransactionSchedulerTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Burst_on_one_key_should_share_a_few_commits_and_not_delay_other_keys()
    {
        await using var kv = CreateClient();
        var calls = Enumerable.Range(0, 5_000).Select(_ => IncrementAsync(kv)).ToList();
        Assert.Equal(1, await IncrementAsync(kv, "other"));
        kv.Gate.SetResult();

        Assert.Equal(Enumerable.Range(1, 5_000), (await Task.WhenAll(calls)).Order());
        Assert.InRange(kv.Commits, 3, 100);
    }

    [Fact]
    public async Task Uncontended_call_should_send_one_read_and_one_commit()
    {
        await using var kv = CreateClient();
        kv.Gate.SetResult();

        for (var call = 1; call <= 3; call++) Assert.Equal(call, await IncrementAsync(kv));

        Assert.Equal(6, kv.Requests);
    }

    [Fact]
    public async Task Transfers_between_overlapping_keys_should_all_commit()
    {
        const int Accounts = 12;
        await using var kv = CreateClient();
        var transfers = Enumerable.Range(0, 2_000).Select(number => (From: number % Accounts, To: number * number / 7 % Accounts)).ToList();
        var calls = transfers.Select(transfer => kv.TransactAsync(async tx =>
        {
            await tx.UpdateAsync<int>($"account/{transfer.From}", balance => balance - 1);
            await tx.UpdateAsync<int>($"account/{transfer.To}", balance => balance + 1);
        })).ToList();
        kv.Gate.SetResult();
        await Task.WhenAll(calls);

        for (var account = 0; account < Accounts; account++)
        {
            var balance = transfers.Count(transfer => transfer.To == account) - transfers.Count(transfer => transfer.From == account);
            Assert.Equal(balance, await kv.GetValueAsync<int>($"account/{account}") ?? 0);
        }
    }

    [Fact]
    public async Task Call_that_throws_is_canceled_or_is_rejected_should_fail_alone()
    {
        await using var kv = CreateClient();
        using var cancellation = new CancellationTokenSource();
        var lease = await kv.Store.AcquireAsync("lock", TimeSpan.FromMinutes(1));
        await lease.DisposeAsync();
        var first = IncrementAsync(kv);
        var throwing = kv.TransactAsync(tx => tx.UpdateAsync<int>("n", n => n == 0 ? 100 : throw new FormatException()));
        var canceled = kv.TransactAsync(tx => tx.UpdateAsync<int>("n", n => n + 100), cancellation.Token);
        var second = IncrementAsync(kv);
        var unlocked = IncrementAsync(kv, also: tx => tx.Require(lease));
        var oversized = IncrementAsync(kv, also: tx => tx.Put("large", new byte[2 << 20]));
        var third = IncrementAsync(kv);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        kv.Gate.SetResult();

        Assert.Equal((1, 2, 3), (await first, await second, await third));
        await Assert.ThrowsAsync<FormatException>(() => throwing);
        await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => unlocked);
        Assert.IsType<ValueTooLarge>((await Assert.ThrowsAsync<AkkaKvException>(() => oversized)).Failure);
        Assert.Equal(3, await kv.GetValueAsync<int>("n"));
    }

    [Fact]
    public async Task Required_lock_should_be_checked_after_the_earlier_calls_of_a_batch()
    {
        await using var kv = CreateClient();
        await using var lease = await kv.Store.AcquireAsync("lock", TimeSpan.FromMinutes(1));
        var earlier = Task.WhenAll(IncrementAsync(kv), IncrementAsync(kv, also: tx => tx.Delete("lock")));
        var unlocked = IncrementAsync(kv, also: tx => tx.Require(lease));
        kv.Gate.SetResult();

        await earlier;
        await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => unlocked);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Batch_with_an_unknown_outcome_should_take_effect_once_when_each_caller_resends_it(bool hasCommitted)
    {
        await using var kv = CreateClient();
        var first = IncrementAsync(kv);
        var batched = Enumerable.Range(0, 3).Select(_ => IncrementAsync(kv)).ToList();
        kv.BeforeCommit = () =>
        {
            if (kv.Commits == 2) kv.Store.FailNext(new RequestTimeout(0, 0), hasCommitted);
            return Task.CompletedTask;
        };
        kv.Gate.SetResult();
        await first;

        foreach (var call in batched) await kv.RetryAsync(await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => call));

        Assert.Equal(4, await kv.GetValueAsync<int>("n"));
    }

    [Fact]
    public async Task All_calls_should_fail_after_the_timeout_if_nothing_commits()
    {
        await using var kv = CreateClient();
        var calls = Enumerable.Range(0, 1_000).Select(_ => IncrementAsync(kv)).ToList();
        kv.BeforeCommit = () =>
        {
            if (kv.Commits > 1) _time.Advance(kv.Options.Timeout / 4);
            return kv.Store.PutAsync("n", -1);
        };
        kv.Gate.SetResult();

        foreach (var call in calls)
            Assert.IsType<TransactionAborted>((await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => call)).Failure);
        // The first call may reach the queue only after the others have failed.
        Assert.InRange(kv.Commits, 5, 8);
    }

    [Fact]
    public async Task Calls_should_not_time_out_while_those_before_them_commit()
    {
        await using var kv = CreateClient();
        var calls = Enumerable.Range(0, 500).Select(_ => IncrementAsync(kv)).ToList();
        kv.BeforeCommit = () =>
        {
            if (kv.Commits > 1) _time.Advance(kv.Options.Timeout / 2);
            return kv.Commits % 2 == 0 ? kv.Store.AddAsync("n", 0) : Task.CompletedTask;
        };
        kv.Gate.SetResult();

        Assert.Equal(Enumerable.Range(1, 500), (await Task.WhenAll(calls)).Order());
    }

    [Fact]
    public async Task Callback_that_waits_for_a_later_call_should_not_deadlock()
    {
        await using var kv = CreateClient();
        var first = IncrementAsync(kv);
        var later = Task.FromResult(0);
        var waiting = kv.TransactAsync(async tx =>
        {
            if (await tx.UpdateAsync<int>("n", n => n + 1) > 1) await later;
        });
        later = IncrementAsync(kv);
        kv.Gate.SetResult();
        await first;

        await Eventually.HoldsAsync(
            () =>
            {
                _time.Advance(TransactionBatch.TurnLimit);
                return Task.FromResult(later.IsCompleted);
            },
            "the later call has committed");

        await Task.WhenAll(waiting, later);
        Assert.Equal(3, await kv.GetValueAsync<int>("n"));
    }

    private static Task<int> IncrementAsync(GatedClient kv, string key = "n", Action<AkkaKvTransaction>? also = null) =>
        kv.TransactAsync(tx =>
        {
            also?.Invoke(tx);
            return tx.UpdateAsync<int>(key, n => n + 1);
        });

    private GatedClient CreateClient() => new(InMemoryAkkaKv.WithStrongPrefixes([""], new AkkaKvOptions { TimeProvider = _time }));

    private sealed class GatedClient(InMemoryAkkaKv store) : IAkkaKvClient
    {
        private int _requests;
        private int _commits;

        public InMemoryAkkaKv Store => store;

        public TaskCompletionSource Gate { get; } = new();

        public Func<Task> BeforeCommit { get; set; } = () => Task.CompletedTask;

        public int Requests => _requests;

        public int Commits => _commits;

        public AkkaKvOptions Options => store.Options;

        public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref _requests);
            if (request is Transact { IsReadOnly: false })
            {
                if (Interlocked.Increment(ref _commits) == 1) await Gate.Task;
                await BeforeCommit();
            }

            return await store.SendAsync(request, cancellationToken);
        }

        public ValueTask DisposeAsync() => store.DisposeAsync();
    }
}
