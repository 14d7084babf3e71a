using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>Invalid Unicode strings are rejected, because distinct ones would encode to the same bytes.</summary>
public sealed class UnicodeTextTests
{
    public static TheoryData<Action<string>> Apis => new()
    {
        text => _ = new Put(text, "value"),
        text => _ = new Put("key", text),
        text => _ = new Put("key", "value") { ContentType = text },
        text => _ = new Get(text),
        text => _ = new Delete(text),
        text => _ = new WriteCondition(WriteConditionKind.ETagIs, text),
        text => _ = default(WriteCondition) with { Text = text },
    };

    [Theory]
    [MemberData(nameof(Apis))]
    public void Request_should_reject_an_unpaired_surrogate_and_accept_a_pair(Action<string> api)
    {
        foreach (var text in (string[])["u\uD800", "\uDC00", "a\uDBFFb", "\uDC00\uD800"])
            Assert.Contains("not valid Unicode", Assert.Throws<ArgumentException>(() => api(text)).Message, StringComparison.Ordinal);
        foreach (var text in (string[])["", "é", "\uFFFD", "\U0001F600"]) api(text);
    }

    [Fact]
    public async Task Client_and_cache_should_reject_an_unpaired_surrogate()
    {
        await using var client = AkkaKvCluster.Connect($"127.0.0.1:{LoopbackPorts.Reserve()}");
        var cache = new ClusterCache(client, "web/", time: null);
        await Assert.ThrowsAsync<ArgumentException>(() => client.PutAsync("u\uD800", "value"));
        await Assert.ThrowsAsync<ArgumentException>(() => client.PutAsync("key", "u\uD800"));
        await Assert.ThrowsAsync<ArgumentException>(() => client.GetValueAsync<string>("u\uD800"));
        await Assert.ThrowsAsync<ArgumentException>(() => cache.SetAsync("u\uD800", [1], new()));
        await Assert.ThrowsAsync<ArgumentException>(() => cache.GetAsync("u\uD801"));
    }
}
