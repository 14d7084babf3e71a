namespace AkkaKv.Protocol.Tests;

public sealed class HttpEndpointTests
{
    [Fact]
    public void Credentials_should_be_sent_only_to_the_configured_host()
    {
        var endpoint = Assert.Single(HttpEndpoint.Parse(["https://ann:a%2Fb@kv.example/store/"]));
        Assert.Equal("https://kv.example/store", endpoint.Address);
        using var own = endpoint.CreateRequest(HttpMethod.Post, endpoint.BatchUri);
        using var redirected = endpoint.CreateRequest(HttpMethod.Post, new Uri("https://other.example/store/kv:batch"));
        Assert.Equal(Convert.ToBase64String("ann:a/b"u8), own.Headers.Authorization?.Parameter);
        Assert.Null(redirected.Headers.Authorization);
    }

    [Theory]
    [InlineData("redis://ann:hunter@host")]
    [InlineData("http://ann:hunter,two@host")]
    [InlineData("http://ann:12,hunter@host")]
    [InlineData("http://ann:12/hunter@host")]
    [InlineData("http://ann:hunter#two@host")]
    [InlineData("host:8080,password=hunter")]
    public void Invalid_address_should_be_rejected_without_showing_its_password(string address) =>
        Assert.DoesNotContain(
            "hunter", Assert.Throws<ArgumentException>(() => HttpEndpoint.Parse([address])).Message, StringComparison.Ordinal);

    [Fact]
    public async Task Disposed_client_should_say_so_and_not_suggest_a_retry()
    {
        var client = AkkaKvCluster.Connect($"127.0.0.1:{AkkaKv.Testing.LoopbackPorts.Reserve()}");
        await client.DisposeAsync();
        var error = await Assert.ThrowsAsync<AkkaKvException>(() => client.GetValueAsync<string>("key"));
        Assert.Contains("has been disposed", error.Message, StringComparison.Ordinal);
        Assert.False(error.IsTransient);
    }
}
