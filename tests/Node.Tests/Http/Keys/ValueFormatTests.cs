using System.Net;
using System.Text.Json;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class ValueFormatTests(SharedCluster shared)
{
    private readonly string _key = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData("{\r\n  \"name\": \"a\\nb\"\n}\n")]
    [InlineData("{\"a\u2028\":\"b\u0085c\\\\\u2029\"}")]
    [InlineData("[1, 9007199254740993]")]
    [InlineData("\"text\"")]
    [InlineData("null")]
    public async Task Json_value_should_be_unescaped_only_on_request(string value)
    {
        await shared.Http.PutAsync($"/kv/{_key}?w=all", value);

        var read = await shared.Http.GetAsync($"/kv/{_key}?json=true");
        var listing = await shared.Http.GetAsync($"/kv?prefix={_key}&order=key&json=true");
        var multi = await shared.Http.PostAsync("/kv:get?json=true", $$"""{"keys":["{{_key}}"]}""");

        var line = Assert.Single(listing.Text.Split(['\r', '\n', '\u0085', '\u2028', '\u2029'], StringSplitOptions.RemoveEmptyEntries));
        Assert.All([read.Json, JsonElement.Parse(line), multi.Json.GetProperty("replies")[0]], row =>
        {
            Assert.True(JsonElement.DeepEquals(JsonElement.Parse(value), row.GetProperty("json")), row.ToString());
            Assert.False(row.TryGetProperty("value", out _));
        });
        var plain = await shared.Http.GetAsync($"/kv/{_key}", ("Accept", "application/json"));
        Assert.Equal(["key", "value", "version"], plain.Json.EnumerateObject().Select(field => field.Name));
        Assert.Equal(value, plain.Json.GetProperty("value").GetString());
    }

    [Theory]
    [InlineData("")]
    [InlineData("john")]
    [InlineData("{\"a\":1")]
    [InlineData("1,\"version\":\"x\"")]
    [InlineData("{} {}")]
    public async Task Other_value_should_stay_a_string(string value)
    {
        await shared.Http.PutAsync($"/kv/{_key}?w=all", value);

        var read = await shared.Http.GetAsync($"/kv/{_key}?json=true");

        Assert.Equal(["key", "value", "version"], read.Json.EnumerateObject().Select(field => field.Name));
        Assert.Equal(value, read.Json.GetProperty("value").GetString());
    }

    [Fact]
    public async Task Json_string_with_invalid_utf8_should_stay_base64()
    {
        await shared.Http.PutAsync($"/kv/{_key}?w=all", [(byte)'"', 0xff, (byte)'"']);

        Assert.Equal("Iv8i", (await shared.Http.GetAsync($"/kv/{_key}?json=true")).Json.GetProperty("value64").GetString());
        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.GetAsync($"/kv/{_key}?json=yes")).Status);
    }
}
