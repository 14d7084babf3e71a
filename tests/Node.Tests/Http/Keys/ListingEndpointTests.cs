using System.Net;
using System.Text.Json;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Listings in key order, over HTTP and through the clients. Each test has its own prefix.</summary>
[Collection(SharedCluster.Name)]
public sealed class ListingEndpointTests(SharedCluster shared)
{
    private KvHttp Http => shared.Http;

    [Fact]
    public async Task Listing_should_page_through_a_range_in_byte_order()
    {
        var keys = Enumerable.Range(10, 40).Select(number => $"ordered/{number}").ToList();
        await Task.WhenAll(keys.Append("ordered.").Append("ordered0").Select(key => Http.PutAsync($"/kv?key={key}&value=v")));
        await Http.DeleteAsync("/kv?key=ordered/30");
        keys.Remove("ordered/30");

        Assert.Equal(keys, await KeysAsync("order=key&prefix=ordered/&limit=7"));
        Assert.Equal(["ordered/28", "ordered/29", "ordered/31"], await KeysAsync("from=ordered/28&until=ordered/32&limit=2&r=all"));
        Assert.Equal(["ordered/48", "ordered/49"], await KeysAsync("prefix=ordered/4&from=ordered/48"));
        Assert.Equal(["ordered/49"], await KeysAsync("prefix=ordered/&from=ordered/49&until=ordered0"));
        Assert.Empty(await KeysAsync("from=ordered/32&until=ordered/28"));
    }

    [Fact]
    public async Task Row_should_have_its_siblings_and_the_etag_of_a_read()
    {
        var seen = await Http.PutAsync("/kv/etag-listed", "x");
        foreach (var value in new[] { "a", "b" }) await Http.PutAsync("/kv/etag-listed", value, ("X-AkkaKv-Context", seen.Context));

        var full = (await Http.GetAsync("/kv?order=key&prefix=etag-listed")).Json;
        var bare = (await Http.GetAsync("/kv?order=key&prefix=etag-listed&values=false")).Json;

        Assert.Equal(["a", "b"], full.GetProperty("siblings").EnumerateArray().Select(one => one.GetProperty("value").GetString()).Order());
        Assert.All(bare.GetProperty("siblings").EnumerateArray(), one => Assert.False(one.TryGetProperty("value", out _)));
        Assert.Equal((await Http.GetAsync("/kv/etag-listed")).ETag, $"\"{bare.GetProperty("etag")}\"");
    }

    [Fact]
    public async Task Binary_and_longest_keys_should_be_listed_one_per_page()
    {
        byte[][] keys = [[0xFE, 0xFF], [0xFE, 0xFF, 0], [0xFE, .. Enumerable.Repeat((byte)0xFF, KeyLimits.MaximumBytes - 1)]];
        foreach (var key in keys) await Http.PutAsync(KvHttp.InQuery(key), "v");

        Assert.Equal(keys.Select(Convert.ToBase64String), await KeysAsync("order=key&prefix=%FE%FF&limit=1", "key64"));
    }

    [Theory]
    [InlineData("order=name", "order is 'name'")]
    [InlineData("order=token&from=a", "from requires order=key")]
    [InlineData("order=token&cursor=k.YQ", "This cursor requires order=key")]
    [InlineData("order=key&cursor=AAAAAAAAAAA", "cursor is malformed")]
    [InlineData("cursor=k.!", "cursor is malformed")]
    [InlineData("cursor=k.", "cursor is malformed")]
    [InlineData("cursor=k.YQ", "The cursor is invalid")]
    [InlineData("cursor=AAAAAAAAAAAAAAAAAAAAAAAA", "The cursor is invalid")]
    [InlineData("prefix=q/&from=1490", "The lower bound of the listing does not begin with its prefix")]
    [InlineData("prefix=q/&until=z", "The upper bound of the listing does not begin with its prefix")]
    [InlineData("r=4", "the replication factor is 3")]
    public async Task Invalid_listing_should_be_rejected(string query, string message)
    {
        var response = await Http.GetAsync("/kv?" + query);

        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.Contains(message, response.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("prefix=bound/", "prefix=bound")]
    [InlineData("prefix=bound/", "order=key&prefix=bound/")]
    [InlineData("order=key&prefix=bound/", "order=key&prefix=bound")]
    [InlineData("order=key&prefix=bound/", "prefix=bound/&from=bound/1")]
    [InlineData("prefix=bound/&until=bound/9", "prefix=bound/&until=bound/8")]
    public async Task Cursor_should_be_rejected_by_another_listing(string query, string other)
    {
        for (var number = 0; number < 3; number++) await Http.PutAsync($"/kv/bound/{number}", "v");
        var cursor = (await Http.GetAsync($"/kv?{query}&limit=1")).Header("X-AkkaKv-Cursor");

        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync($"/kv?{query}&limit=2&values=false&cursor={cursor}")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await Http.GetAsync($"/kv?{other}&cursor={cursor}")).Status);
    }

    [Fact]
    public async Task Clients_should_fail_for_a_bound_outside_the_prefix_or_the_cursor_of_another_scan()
    {
        await using var real = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [Http.Address.Authority], Timeout = Eventually.Limit });
        await using var memory = new InMemoryAkkaKv();
        foreach (var kv in new[] { real, memory })
        {
            for (var number = 0; number < 3; number++) await kv.PutAsync($"checked/{number}", number);
            foreach (var options in new AkkaKvListOptions[] { new() { From = "1" }, new() { After = "1" }, new() { Until = "1" } })
                await Assert.ThrowsAnyAsync<AkkaKvRequestException>(() => kv.ListKeysAsync("checked/", options).ToListAsync().AsTask());
            Assert.Equal(3, await kv.ListKeysAsync("checked/", new AkkaKvListOptions { After = "" }).CountAsync());

            var scan = new Scan { Prefix = "checked/"u8.ToArray(), Limit = 1 };
            var cursor = Assert.IsType<ScanPage>(await kv.SendAsync(scan)).Cursor;
            Assert.IsType<ScanPage>(await kv.SendAsync(scan with { Cursor = cursor }));
            Assert.Equal(ListingCursor.Invalid, await kv.SendAsync(new Scan { Cursor = cursor }));
            Assert.Equal(ListingCursor.Invalid, await kv.SendAsync(scan with { Cursor = cursor[..^1] }));
        }
    }

    [Fact]
    public async Task Clients_should_list_by_prefix_range_and_limit()
    {
        await using var real = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [Http.Address.Authority], Timeout = Eventually.Limit });
        await using var memory = new InMemoryAkkaKv();
        foreach (var kv in new[] { real, memory })
        {
            await kv.PutManyAsync(Enumerable.Range(0, 1_100).Select(number => KeyValuePair.Create($"listed/{number:D4}", number)));
            await kv.DeleteAsync("listed/0011");

            Assert.Equal(Enumerable.Range(0, 1_100).Except([11]), await kv.ListAsync<int>("listed/").Select(entry => entry.Value).ToListAsync());
            Assert.Equal(["listed/0010", "listed/0012"], await KeysAsync(new() { From = "listed/0010", Until = "listed/0013" }));
            Assert.Equal(["listed/0012", "listed/0013"], await KeysAsync(new() { After = "listed/0010", Limit = 2, Consistency = Consistency.All }));
            Assert.Equal(1_001, (await KeysAsync(new() { Limit = 1_001 })).Count);
            Assert.Throws<ArgumentException>(() => kv.ListKeysAsync("listed/", new AkkaKvListOptions { Limit = 0 }));
            Assert.IsType<BadRequest>(await kv.SendAsync(new ListKeys { Limit = 1_001 }));
            Assert.IsType<KeyTooLarge>(await kv.SendAsync(new ListKeys { Until = new byte[2_000] }));
            var page = Assert.IsType<KeyPage>(await kv.SendAsync(new ListKeys("listed/1099") { OmitsValues = true }));
            Assert.True(Assert.Single(page.Rows).Row.Value.IsEmpty && page.Next.IsEmpty);

            ValueTask<List<string>> KeysAsync(AkkaKvListOptions options) => kv.ListKeysAsync("listed/", options).ToListAsync();
        }
    }

    private async Task<List<string>> KeysAsync(string query, string field = "key")
    {
        var keys = new List<string>();
        string? cursor = null;
        do
        {
            var page = await Http.GetAsync($"/kv?{query}&cursor={cursor}");
            Assert.True(page.Status == HttpStatusCode.OK, page.Text);
            keys.AddRange(page.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonElement.Parse(line).GetProperty(field).GetString()!));
            cursor = page.Header("X-AkkaKv-Cursor");
        }
        while (cursor is not null);

        return keys;
    }
}
