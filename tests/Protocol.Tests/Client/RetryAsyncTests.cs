using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class RetryAsyncTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Retry_should_apply_a_write_exactly_once(bool isTransaction, bool hasTakenEffect)
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["visits"]);
        kv.FailNext(new RequestTimeout(2, 1), hasTakenEffect);
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => isTransaction
            ? kv.TransactAsync(tx =>
            {
                tx.Add("visits", 5);
                return Task.CompletedTask;
            })
            : kv.AddAsync("visits", 5));

        await kv.RetryAsync(timeout);

        Assert.Equal(5, await kv.GetValueAsync<long>("visits"));
    }

    [Fact]
    public async Task Rejected_retry_should_leave_the_outcome_unknown()
    {
        await using var kv = new InMemoryAkkaKv();
        kv.FailNext(new RequestTimeout(2, 1), takesEffect: true);
        var first = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.AddAsync("visits"));
        kv.FailNext();

        await kv.RetryAsync(await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.RetryAsync(first)));

        Assert.Equal(1, await kv.GetValueAsync<long>("visits"));
    }

    [Fact]
    public async Task Read_should_have_no_retry()
    {
        await using var kv = new InMemoryAkkaKv();
        kv.FailNext(new RequestTimeout(2, 1));
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.GetValueAsync<string>("name"));

        Assert.Null(timeout.Retry);
        await Assert.ThrowsAsync<ArgumentException>(() => kv.RetryAsync(timeout));
    }
}
