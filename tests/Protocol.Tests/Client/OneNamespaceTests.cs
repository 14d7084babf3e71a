using AkkaKv;
using AkkaKv.Testing;

// Outside the AkkaKv.Protocol namespace, so that this file compiles only while applications do not need that.
namespace Application.Tests;

public sealed class OneNamespaceTests
{
    [Fact]
    public async Task Missing_key_should_read_as_null_and_a_stored_zero_as_zero()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["zero", "missing"]);
        await kv.PutAsync("zero", 0, new AkkaKvWriteOptions { Consistency = AkkaKvConsistency.All });
        await kv.PutAsync("deleted", 1);
        await kv.DeleteAsync("deleted");

        Assert.Equal(0, await kv.GetValueAsync<int>("zero", new AkkaKvReadOptions { Consistency = AkkaKvConsistency.Quorum }));
        Assert.Equal("0", await kv.GetValueAsync<string>("zero"));
        Assert.Null(await kv.GetValueAsync<int>("missing"));
        Assert.Null(await kv.GetValueAsync<int>("deleted", CancellationToken.None));
        Assert.Null(await kv.GetValueAsync<string>("missing"));
        await kv.TransactAsync(async tx =>
        {
            Assert.Equal(0, await tx.GetValueAsync<int>("zero"));
            Assert.Equal("0", await tx.GetValueAsync<string>("zero"));
            Assert.Null(await tx.GetValueAsync<int>("missing"));
        });
    }

    [Fact]
    public async Task Put_if_absent_should_keep_the_first_value()
    {
        await using var kv = new InMemoryAkkaKv();

        Assert.True(await kv.PutIfAbsentAsync("name", "john"));
        Assert.False(await kv.PutIfAbsentAsync("name", "jane"));
        Assert.Equal("john", await kv.GetValueAsync<string>("name"));
    }

    [Fact]
    public async Task One_exception_type_should_catch_outages_and_invalid_requests()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes([]);
        kv.FailNext();

        var outage = await Assert.ThrowsAnyAsync<AkkaKvRequestException>(() => kv.PutAsync("name", "john"));
        var invalid = await Assert.ThrowsAnyAsync<AkkaKvRequestException>(() => kv.AddAsync("ordinary"));

        Assert.IsType<AkkaKvUnavailableException>(outage);
        Assert.Equal(("name", true), (outage.Key, outage.IsTransient));
        Assert.Equal(("ordinary", false), (invalid.Key, invalid.IsTransient));
    }
}
