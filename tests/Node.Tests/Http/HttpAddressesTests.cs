using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Node.Tests;

public sealed class HttpAddressesTests
{
    private static readonly IPAddress Inner = IPAddress.Parse("10.0.0.7");
    private static readonly IPAddress Elsewhere = IPAddress.Parse("10.0.0.8");

    [Theory]
    [InlineData("127.0.0.2", 8080, "127.0.0.2")]
    [InlineData("0.0.0.0", 8080, "0.0.0.0")]
    [InlineData("*", 8080, "")]
    [InlineData("inner", 8080, "10.0.0.7,127.0.0.1")]
    [InlineData("inner", 0, "10.0.0.7")]
    public async Task Server_should_listen_on_the_addresses_of_its_host_only(string host, int port, string addresses) =>
        Assert.Equal(addresses, string.Join(',', await HttpAddresses.OfAsync(Settings(host, port), _ => Task.FromResult<IPAddress[]>([Elsewhere, Inner, IPAddress.Loopback, Inner]), IsOwn)));

    [Fact]
    public async Task Unresolvable_host_should_be_rejected_with_the_setting_name()
    {
        foreach (var resolve in new Func<string, Task<IPAddress[]>>[] { _ => throw new SocketException((int)SocketError.HostNotFound), _ => Task.FromResult<IPAddress[]>([Elsewhere]) })
        {
            var refused = await Assert.ThrowsAsync<NodeStartException>(() => HttpAddresses.OfAsync(Settings("nobody", 8080), resolve, IsOwn));
            Assert.Contains("akkakv.http.host is 'nobody'", refused.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("http://[::]:8080/", "http://kv1.example:8080/")]
    [InlineData("https://0.0.0.0:8443/", "https://kv1.example:8443/")]
    [InlineData("http://127.0.0.1:8080/", "http://127.0.0.1:8080/")]
    public void Server_on_all_addresses_should_be_found_under_the_public_host(string listening, string found) =>
        Assert.Equal(found, HttpAddresses.PublicOf(new Uri(listening), "kv1.example").ToString());

    private static bool IsOwn(IPAddress address) => !address.Equals(Elsewhere);

    private static NodeSettings Settings(string host, int port) =>
        NodeSettings.FromHocon($"akkakv {{ node.name = n1, http.host = \"{host}\", http.port = {port}, security.allow-plaintext = on }}");
}
