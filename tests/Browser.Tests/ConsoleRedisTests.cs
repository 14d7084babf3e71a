using AkkaKv.Node.Tests;
using Microsoft.Playwright;
using StackExchange.Redis;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Trait("Category", "Slow")]
public sealed class ConsoleRedisTests(ConsoleInBrowser browser)
{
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
