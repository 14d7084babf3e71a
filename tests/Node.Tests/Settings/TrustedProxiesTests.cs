using System.Net;

namespace AkkaKv.Node.Tests;

public sealed class TrustedProxiesTests
{
    [Theory]
    [InlineData("10.0.0.1", "192.0.2.1", "192.0.2.1")]
    [InlineData("::ffff:10.0.0.1", "192.0.2.1:50123", "192.0.2.1")]
    [InlineData("2001:db8:1::5", "[2001:db8:2::1]:443", "2001:db8:2::1")]
    [InlineData("172.16.0.9", "2001:db8:2::1", "2001:db8:2::1")]
    [InlineData("10.0.0.1", "198.51.100.7, 192.0.2.1, 10.9.9.9", "192.0.2.1")]
    [InlineData("10.0.0.1", "198.51.100.7\n192.0.2.1", "192.0.2.1")]
    [InlineData("10.0.0.1", "10.0.0.3,10.0.0.2", "10.0.0.3")]
    [InlineData("10.0.0.1", "192.0.2.1, unknown", "10.0.0.1")]
    [InlineData("10.0.0.1", "192.0.2.1,", "10.0.0.1")]
    [InlineData("10.0.0.1", "", "10.0.0.1")]
    [InlineData("172.16.0.10", "192.0.2.1", "172.16.0.10")]
    [InlineData("127.0.0.1", "192.0.2.1", "127.0.0.1")]
    public void Client_should_be_the_last_address_that_is_not_a_trusted_proxy(string peer, string header, string client) => Assert.Equal(
        IPAddress.Parse(client),
        Read("\"10.0.0.0/8\", \"172.16.0.9\", \"2001:db8:1::/48\"").ClientOf(IPAddress.Parse(peer), header.Split('\n')));

    [Fact]
    public void No_proxy_should_be_trusted_by_default() => Assert.Equal(
        IPAddress.Loopback, NodeSettings.FromHocon("akkakv.node.name = n1").TrustedProxies.ClientOf(IPAddress.Loopback, "192.0.2.1"));

    [Theory]
    [InlineData("proxy.example.net")]
    [InlineData("10.1")]
    [InlineData("010.0.0.1")]
    [InlineData("10.0.0.0/33")]
    [InlineData("10.0.0.1:8080")]
    [InlineData("*")]
    public void Invalid_proxy_should_be_named(string item) => Assert.Contains(
        $"akkakv.http.trusted-proxies contains '{item}'", Assert.Throws<SettingsException>(() => Read($"\"{item}\"")).Message,
        StringComparison.Ordinal);

    private static TrustedProxies Read(string items) =>
        NodeSettings.FromHocon($"akkakv.node.name = n1\nakkakv.http.trusted-proxies = [{items}]").TrustedProxies;
}
