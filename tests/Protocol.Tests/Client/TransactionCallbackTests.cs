using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class TransactionCallbackTests
{
    private const string Stock = "counter/stock";

    [Fact]
    public async Task Abort_should_discard_the_writes_and_return_the_result()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync(Stock, 1);

        var isReserved = await kv.TransactAsync(async tx =>
        {
            tx.Put("counter/order", 2);
            if (await tx.UpdateAsync<int>(Stock, stock => stock - 2) >= 0) return true;
            tx.Abort();
            Assert.Equal(1, await tx.GetValueAsync<int>(Stock));
            Assert.Throws<InvalidOperationException>(() => tx.Delete(Stock));
            return false;
        });

        Assert.False(isReserved);
        Assert.Equal(1, await kv.GetValueAsync<int>(Stock));
        Assert.Null(await kv.GetValueAsync<int>("counter/order"));
    }

    [Fact]
    public async Task Aborted_callback_should_run_again_if_its_reads_are_outdated()
    {
        await using var kv = new InMemoryAkkaKv();

        var isReserved = await kv.TransactAsync(async tx =>
        {
            if (await tx.UpdateAsync<int>(Stock, stock => stock - 1) >= 0) return true;
            await kv.SendAsync(new Add(Stock, 5));
            tx.Abort();
            return false;
        });

        Assert.True(isReserved);
        Assert.Equal(4, await kv.GetValueAsync<int>(Stock));
    }

    [Fact]
    public async Task Callback_that_writes_and_returns_false_should_throw_and_commit_nothing()
    {
        await using var kv = new InMemoryAkkaKv();

        var error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => kv.TransactAsync(async tx => await tx.UpdateAsync<int>(Stock, stock => stock - 1) >= 0));

        Assert.Contains("call Abort", error.Message, StringComparison.Ordinal);
        Assert.Null(await kv.GetValueAsync<int>(Stock));
        Assert.False(await kv.TransactAsync(async tx => await tx.GetValueAsync<int>(Stock) > 0));
    }

    [Theory]
    [InlineData("callback")]
    [InlineData("message")]
    [InlineData("put")]
    [InlineData("add")]
    [InlineData("increment")]
    [InlineData("update")]
    [InlineData("bulk")]
    public async Task Separate_commit_inside_a_callback_should_throw_and_change_nothing(string call)
    {
        await using var kv = new InMemoryAkkaKv();

        await Assert.ThrowsAsync<InvalidOperationException>(() => kv.TransactAsync(async tx =>
        {
            await tx.UpdateAsync<int>(Stock, stock => stock + 1);
            await WriteAsync();
        }));

        Assert.Null(await kv.GetValueAsync<int>(Stock));
        await WriteAsync();
        Assert.Equal(7, await kv.GetValueAsync<int>(Stock));

        Task WriteAsync() => call switch
        {
            "callback" => kv.TransactAsync(inner => inner.UpdateAsync<int>(Stock, _ => 7)),
            "message" => kv.TransactAsync(new Transact([], [new Add(Stock, 7)])),
            "put" => kv.PutAsync(Stock, 7),
            "add" => kv.AddAsync(Stock, 7),
            "increment" => kv.IncrementAsync(Stock, 7),
            "update" => kv.UpdateAsync<int>(Stock, _ => 7),
            _ => kv.PutManyAsync([KeyValuePair.Create(Stock, 7)]),
        };
    }

    [Fact]
    public async Task Callback_should_be_able_to_write_other_keys_and_start_work_that_outlasts_it()
    {
        await using var kv = new InMemoryAkkaKv();
        var committed = new TaskCompletionSource();
        var later = Task.FromResult(0);

        await kv.TransactAsync(async tx =>
        {
            await tx.UpdateAsync<int>(Stock, stock => stock + 1);
            await kv.PutAsync("ordinary", "value");
            later = IncrementLaterAsync();
        });
        committed.SetResult();

        Assert.Equal(2, await later);

        async Task<int> IncrementLaterAsync()
        {
            await committed.Task;
            return await kv.TransactAsync(tx => tx.UpdateAsync<int>(Stock, stock => stock + 1));
        }
    }
}
