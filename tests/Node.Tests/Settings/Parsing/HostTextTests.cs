namespace AkkaKv.Node.Tests;

public sealed class HostTextTests
{
    [Theory]
    [InlineData("::1", "[::1]")]
    [InlineData("[::1]", "[::1]")]
    [InlineData("::", "[::]")]
    [InlineData("2001:DB8:0:0::1", "[2001:db8::1]")]
    [InlineData("fe80::1%1", "[fe80::1%1]")]
    [InlineData("127.0.0.1", "127.0.0.1")]
    [InlineData("kv_1.example.net", "kv_1.example.net")]
    [InlineData("*", "*")]
    [InlineData("[::1]:8301", null)]
    [InlineData("kv1:8301", null)]
    [InlineData("8301", null)]
    [InlineData("http://kv1", null)]
    [InlineData("kv1 kv2", null)]
    [InlineData("", null)]
    public void Host_should_be_normalized_for_urls(string text, string? host) => Assert.Equal(host, HostText.Of(text));

    [Theory]
    [InlineData("kv1:4053", "kv1:4053")]
    [InlineData("[::1]:4053", "[::1]:4053")]
    [InlineData("akka.tcp://akkakv@kv1:4053", "kv1:4053")]
    [InlineData("akka.ssl.tcp://akkakv@[::1]:4053", "[::1]:4053")]
    [InlineData("::1:4053", null)]
    [InlineData("[fe80::1%1]:4053", null)]
    [InlineData("kv1", null)]
    [InlineData("kv1:0", null)]
    [InlineData("kv1:65536", null)]
    [InlineData("http://kv1:4053", null)]
    public void Address_should_have_a_host_and_a_port(string text, string? address) => Assert.Equal(address, HostText.WithPortOf(text));
}
