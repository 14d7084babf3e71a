using System.Globalization;
using System.Net.Security;

namespace AkkaKv.Protocol;

/// <summary>Sends the hello over the lane connection itself. A client with this dialer needs a node's lane address, and no Akka.</summary>
/// <param name="tls">The TLS options for a host; null for plaintext.</param>
internal sealed class LaneDialer(Func<string, SslClientAuthenticationOptions?>? tls = null) : INodeDialer
{
    /// <inheritdoc/>
    public string? AddressOf(ClientRingMember member) =>
        member.LanePort == 0 ? null : FormattableString.Invariant($"{member.Host}:{member.LanePort}");

    /// <inheritdoc/>
    public async Task<(LaneConnection Connection, LaneWelcome? Welcome)> DialAsync(
        string address, LaneHello hello, EventLoop loop, CancellationToken cancellationToken)
    {
        var colon = address.LastIndexOf(':');
        var (host, port) = (address[..colon].Trim('[', ']'), int.Parse(address[(colon + 1)..], CultureInfo.InvariantCulture));
        var connection = await LaneConnection.ConnectAsync(host, port, tls?.Invoke(host), hello, loop, cancellationToken)
            .ConfigureAwait(false);
        return (connection, null);
    }
}
