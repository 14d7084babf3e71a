namespace AkkaKv.Protocol.Tests;

public sealed class WatchExtensionsTests
{
    private static readonly VersionedValue First = new("1"u8.ToArray(), "", IsDeleted: false, "a:1");
    private static readonly VersionedValue Second = new("2"u8.ToArray(), "", IsDeleted: false, "b:1");

    [Fact]
    public async Task Watch_of_a_key_should_skip_a_repeated_state_but_not_the_expiry_of_a_sibling()
    {
        var (both, expired) = (Changed(First, Second), Changed(First, Second with { Value = default, IsDeleted = true }));
        await using IAkkaKvClient client = new ScriptedClient([both, new WatchCaughtUp(), both, expired]);

        var entries = await client.WatchAsync<int>("a").ToListAsync();

        Assert.Equal([[1, 2], [1]], entries.Select(entry => entry.Siblings.Order().ToArray()));
    }

    [Fact]
    public async Task Invalid_value_should_not_end_the_watch_of_a_key()
    {
        var invalid = Changed(First with { Value = "1,"u8.ToArray() });
        await using IAkkaKvClient client = new ScriptedClient([invalid, Changed(First, Second)]);

        var entries = await client.WatchAsync<int>("a").ToListAsync();

        Assert.True(entries[0].Exists);
        Assert.Throws<AkkaKvException>(() => entries[0].Value);
        Assert.Equal([1, 2], entries[1].Siblings.Order());
    }

    [Fact]
    public async Task Invalid_value_should_not_end_a_listing_or_a_scan()
    {
        await using var kv = new Testing.InMemoryAkkaKv();
        await kv.PutAsync("n/a", "1,");
        await kv.PutAsync("n/b", 2);

        foreach (var stream in new[] { kv.ListAsync<int>("n/"), kv.ScanAsync<int>("n/") })
        {
            var entries = await stream.ToDictionaryAsync(entry => entry.Key);
            Assert.Throws<AkkaKvException>(() => entries["n/a"].Value);
            Assert.Equal(2, entries["n/b"].Value);
        }

        await Assert.ThrowsAsync<AkkaKvException>(() => kv.GetEntryAsync<int>("n/a"));
    }

    private static KeyChanged Changed(params VersionedValue[] versions) =>
        new("a"u8.ToArray(), new Found([.. versions], default, "same ETag", "a:1,b:1", IsSloppy: false));

    private sealed class ScriptedClient(WatchEvent[] events) : IAkkaKvClient
    {
        public AkkaKvOptions Options { get; } = new();

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
            events.Select(item => new WatchBatch([item], "token")).ToAsyncEnumerable();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
