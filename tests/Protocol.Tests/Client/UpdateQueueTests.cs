using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class UpdateQueueTests
{
    private const string Key = "gated";

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Burst_should_share_a_few_writes_and_not_delay_other_keys()
    {
        await using var kv = CreateClient();
        var updates = Enumerable.Range(0, 2000).Select(_ => IncrementAsync(kv)).ToList();
        Assert.Equal(7, await kv.UpdateAsync<int>("other", _ => 7, Math.Max));
        kv.Gate.SetResult();

        Assert.Equal(Enumerable.Range(1, 2000), await Task.WhenAll(updates));
        Assert.Equal(3, kv.Writes);
    }

    [Fact]
    public async Task Throwing_canceled_and_oversized_updates_should_fail_alone()
    {
        await using var kv = CreateClient();
        using var cancellation = new CancellationTokenSource();
        var (first, second) = (IncrementAsync(kv), IncrementAsync(kv));
        var throwing = kv.UpdateAsync<int>(Key, _ => throw new FormatException(), Math.Max);
        var cancelled = kv.UpdateAsync<int>(Key, _ => 100, Math.Max, cancellation.Token);
        var third = IncrementAsync(kv);
        var oversized = kv.UpdateAsync<byte[]>(Key, _ => new byte[2 << 20], (_, newer) => newer);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        kv.Gate.SetResult();

        Assert.Equal((1, 2, 3), (await first, await second, await third));
        await Assert.ThrowsAsync<FormatException>(() => throwing);
        Assert.IsType<ValueTooLarge>((await Assert.ThrowsAsync<AkkaKvException>(() => oversized)).Failure);
        Assert.Equal(3, await kv.GetValueAsync<int>(Key));
    }

    [Fact]
    public async Task Full_queue_should_reject_at_once_and_a_timed_out_update_should_never_be_written()
    {
        await using var kv = new GatedClient(new AkkaKvOptions { TimeProvider = _time, RequestsInFlight = 1, RequestsWaiting = 1 });
        var (inFlight, waiting) = (IncrementAsync(kv), IncrementAsync(kv));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => IncrementAsync(kv));

        _time.Advance(kv.Options.Timeout);

        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => waiting);
        var later = IncrementAsync(kv);
        kv.Gate.SetResult();
        Assert.Equal((1, 2), (await inFlight, await later));
    }

    [Fact]
    public async Task Conflict_should_be_retried_on_the_new_value()
    {
        await using var kv = CreateClient();
        var (first, second) = (IncrementAsync(kv), IncrementAsync(kv));
        await kv.Store.PutAsync(Key, 10);
        kv.Gate.SetResult();
        Assert.Equal((11, 12), (await first, await second));
    }

    [Fact]
    public async Task Conflict_after_the_timeout_should_name_the_timeout()
    {
        await using var kv = CreateClient();
        var update = IncrementAsync(kv);
        await kv.Store.PutAsync(Key, 10);
        _time.Advance(kv.Options.Timeout);
        kv.Gate.SetResult();

        var error = await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => update);
        Assert.Contains("timed out after 5000 ms", error.Message, StringComparison.Ordinal);
        Assert.Equal(10, await kv.GetValueAsync<int>(Key));
    }

    [Fact]
    public async Task Batched_update_should_keep_its_expiry_and_its_callers_context()
    {
        await using var kv = CreateClient();
        var first = IncrementAsync(kv);
        var step = new AsyncLocal<int> { Value = 10 };
        var second = kv.UpdateAsync<int>(Key, value => value + step.Value, Math.Max, new() { TimeToLive = TimeSpan.FromMinutes(1) });
        var third = IncrementAsync(kv);
        kv.Gate.SetResult();

        Assert.Equal((1, 11, 12), (await first, await second, await third));
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Null(await kv.GetValueAsync<int>(Key));
    }

    [Fact]
    public async Task Batched_updates_should_see_earlier_deletes_and_aborts()
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, 5, new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromMinutes(1) });
        var first = IncrementAsync(kv);
        var aborted = kv.UpdateAsync<int>(Key, (_, update) => update.Abort());
        var deleted = kv.UpdateAsync<int>(Key, (_, update) => update.Delete());
        var created = kv.UpdateAsync<int>(Key, (value, update) => update.Put(update.Exists ? -1 : value + 1));
        var last = kv.UpdateAsync<int>(Key, (_, update) => update.Abort());
        kv.Gate.SetResult();

        Assert.Equal(6, await first);
        Assert.Equal([6, 0, 1, 1], (await Task.WhenAll(aborted, deleted, created, last)).Select(result => result.Value));
        Assert.Equal(2, kv.Writes);
        // The new value does not inherit the expiry of the deleted one.
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(1, await kv.GetValueAsync<int>(Key));
    }

    [Fact]
    public async Task Aborted_update_should_return_the_stored_value_even_if_it_has_modified_its_copy()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync<List<int>>(Key, [1]);

        var result = await kv.UpdateAsync<List<int>>(Key, (list, update) =>
        {
            list!.Add(2);
            return update.Abort();
        });

        Assert.Equal([1], result.Value);
    }

    [Fact]
    public async Task Delete_should_be_decided_again_after_a_conflict()
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, 0);
        var pending = kv.UpdateAsync<int>(Key, (value, update) => value == 0 ? update.Delete() : update.Abort());
        await kv.Store.PutAsync(Key, 10);
        kv.Gate.SetResult();

        Assert.Equal((AkkaKvUpdateAction.Abort, 10), ((await pending).Action, await kv.GetValueAsync<int>(Key) ?? 0));
    }

    [Fact]
    public async Task Siblings_should_be_kept_unless_the_update_can_merge_them()
    {
        await using var kv = new InMemoryAkkaKv();
        await using (var other = kv.Partition())
            await Task.WhenAll(kv.PutAsync("n", 1), other.PutAsync("n", 2), kv.PutAsync("best", new Best(7)), other.PutAsync("best", new Best(3)));

        var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => kv.UpdateAsync<int>("n", value => value + 1));
        Assert.Contains("Pass a merge function", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => kv.UpdateAsync<int>("n", (_, update) => update.Delete()));
        Assert.Equal(2, (await kv.UpdateAsync<int>("n", (_, update) => update.Abort(), Math.Max)).Value);
        Assert.Equal([1, 2], (await kv.GetEntryAsync<int>("n")).Siblings.Order());

        await kv.UpdateAsync<int>("n", (_, update) => update.Delete(), Math.Max);
        Assert.False((await kv.GetEntryAsync<int>("n")).Exists);
        Assert.Equal(new Best(7), (await kv.UpdateAsync<Best>("best", (best, update) => update.Put(best!))).Value);
    }

    [Fact]
    public async Task Calls_without_a_return_type_should_not_be_ambiguous()
    {
        await using var kv = new InMemoryAkkaKv();
        Assert.Equal(new Best(1), await kv.UpdateAsync<Best>("best", _ => new(1)));
        Assert.Equal(new Best(2), await kv.UpdateAsync<Best>("best", _ => new(2), null, default(CancellationToken)));
        Assert.Equal(0, await kv.UpdateAsync<int>("n", _ => default, Math.Max, default));
        await Assert.ThrowsAsync<FormatException>(() => kv.UpdateAsync<Best>("best", _ => throw new FormatException()));
    }

    private static Task<int> IncrementAsync(IAkkaKvClient kv) => kv.UpdateAsync<int>(Key, value => value + 1, Math.Max);

    private GatedClient CreateClient() => new(new AkkaKvOptions { TimeProvider = _time });

    private sealed record Best(int Score) : IMergeable<Best>
    {
        public Best Merge(Best other) => other.Score > Score ? other : this;
    }

    /// <summary>Holds back writes of <see cref="Key"/> until the gate opens.</summary>
    private sealed class GatedClient(AkkaKvOptions options) : IAkkaKvClient
    {
        public InMemoryAkkaKv Store { get; } = new(options);

        public TaskCompletionSource Gate { get; } = new();

        public int Writes { get; private set; }

        public AkkaKvOptions Options => Store.Options;

        public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            if (request is WriteRequest write && KeyText.Of(write.Key) == Key)
            {
                Writes++;
                await Gate.Task;
            }

            return await Store.SendAsync(request, cancellationToken);
        }

        public ValueTask DisposeAsync() => Store.DisposeAsync();
    }
}
