using AkkaKv.Node.Tests;
using Microsoft.Playwright;
using StackExchange.Redis;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleRedisTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Collection_should_show_its_summary_and_offer_no_editor()
    {
        await using var cluster = await OneNode.StartAsync("akkakv { redis.port = 0, request.timeout = 30s }");
        await using var connection = await ConnectionMultiplexer.ConnectAsync(
            $"{cluster[0].Running.RedisEndPoint},connectTimeout=60000,asyncTimeout=60000");
        await connection.GetDatabase().SortedSetAddAsync(
            "scores", [new(new byte[] { 0xff }, -1), .. Enumerable.Range(0, 1233).Select(n => new SortedSetEntry($"<b>{n}", n))]);

        await using var page = await browser.OpenAsync(cluster[0], "keys?key=redis/0/scores");

        await ConsolePage.SeesAsync(page.Tab.Locator("dl.facts"), "Redis sorted set");
        await ConsolePage.SeesAsync(page.Tab.Locator("dl.facts"), "1,234");
        Assert.Equal(["base64:/w==", "-1", "<b>0", "0"], (await page.Tab.Locator("td.element").AllTextContentsAsync()).Take(4));
        Assert.Equal((0, 1), (await page.Button("Edit").CountAsync(), await page.Button("Delete").CountAsync()));
    }

    [BrowserFact]
    public async Task Edited_keys_should_keep_their_redis_type_and_expiry()
    {
        await using var cluster = await OneNode.StartAsync("akkakv { redis.port = 0, request.timeout = 30s }");
        await using var connection = await ConnectionMultiplexer.ConnectAsync(
            $"{cluster[0].Running.RedisEndPoint},connectTimeout=60000,asyncTimeout=60000");
        var redis = connection.GetDatabase();
        byte[] photo = [0, 0xff];
        await redis.HashSetAsync("user", [new("city", "Oslo"), new("photo", photo)]);
        await redis.KeyExpireAsync("user", TimeSpan.FromHours(1));
        await redis.ExecuteAsync("SET", "counter", 41, "PXAT", 99_999_999_999_999);

        await EditAsync("user", "\"city\": \"Oslo\"", "\"city\": \"Bergen\"");
        await EditAsync("counter", "41", "99");

        Assert.Equal([new("city", "Bergen"), new("photo", photo)], await redis.HashGetAllAsync("user"));
        Assert.InRange((await redis.KeyTimeToLiveAsync("user"))!.Value.TotalMinutes, 50, 61);
        Assert.Equal(100, await redis.StringIncrementAsync("counter"));
        Assert.InRange((await redis.KeyTimeToLiveAsync("counter"))!.Value.TotalDays, 36_499, 36_500);

        async Task EditAsync(string key, string text, string replacement)
        {
            await using var page = await browser.OpenAsync(cluster[0], $"keys?key=redis/0/{key}");
            await ConsolePage.SeesAsync(page.Tab.Locator("pre").First, text);
            await page.Button("Edit").ClickAsync();
            var value = page.Tab.GetByLabel("Value", new PageGetByLabelOptions { Exact = true });
            await value.FillAsync((await value.InputValueAsync()).Replace(text, replacement, StringComparison.Ordinal));
            await page.Button("Save").ClickAsync();
            await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Saved as version");
        }
    }
}
