using AkkaKv.Hosting;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class MissingValueTests
{
    [Fact]
    public async Task Missing_number_should_never_read_as_zero()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync("zero", 0);

        var entry = await kv.GetEntryAsync<int>("missing");
        var read = Assert.IsType<ValueRead<int>>(await new GetValue<int>("missing").RunAsync(kv));

        Assert.Contains("'missing' has no value", Assert.Throws<InvalidOperationException>(() => entry.Value).Message, StringComparison.Ordinal);
        Assert.Throws<InvalidOperationException>(() => read.Value);
        Assert.Contains("Exists = False", read.ToString(), StringComparison.Ordinal);
        Assert.Null((await kv.GetEntryAsync<int?>("missing")).Value);
        Assert.Null(Assert.IsType<ValueRead<int?>>(await new GetValue<int?>("missing").RunAsync(kv)).Value);
        Assert.Equal(0, Assert.IsType<ValueRead<int>>(await new GetValue<int>("zero").RunAsync(kv)).Value);
    }

    [Fact]
    public async Task Deleted_number_should_not_read_as_zero_in_a_watch()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync("n/a", 1);
        await using var changes = kv.WatchPrefixAsync<int>("n/").GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());
        await kv.DeleteAsync("n/a");

        Assert.True(await changes.MoveNextAsync());

        Assert.Equal(AkkaKvChangeKind.Delete, changes.Current.Kind);
        Assert.Throws<InvalidOperationException>(() => changes.Current.Value);
    }
}
