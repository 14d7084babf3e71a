using Akka.Actor;

namespace AkkaKv.Protocol;

/// <summary>
/// Performs the lane handshake over Akka.Remote, because an <see cref="AkkaKvClient"/> knows only the nodes' Akka addresses. Frames then
/// use a dedicated connection if the node accepts one, and Akka messages otherwise.
/// </summary>
internal sealed class AkkaDialer : INodeDialer
{
    private readonly IActorRef _greeter;
    private readonly PeerTls? _tls;
    private readonly string _scheme;

    /// <summary>Creates a dialer for an actor system that has remoting enabled.</summary>
    public AkkaDialer(ActorSystem system, PeerTls? tls)
    {
        _tls = tls;
        // The scheme depends on TLS, so both ends must use the same setting.
        _scheme = ((ExtendedActorSystem)system).Provider.DefaultAddress.Protocol;
        _greeter = system.ActorOf(Props.Create(() => new GreeterActor()));
    }

    /// <inheritdoc/>
    public string AddressOf(ClientRingMember member) => FormattableString.Invariant($"{member.Host}:{member.Port}");

    /// <inheritdoc/>
    public async Task<(LaneConnection Connection, LaneWelcome? Welcome)> DialAsync(
        string address, LaneHello hello, EventLoop loop, CancellationToken cancellationToken)
    {
        var greeting = new Greeting($"{_scheme}://akkakv@{address}/user/akkakv/clients", hello);
        _greeter.Tell(greeting);
        (LaneWelcome Welcome, IActorRef Node) response;
        using (cancellationToken.UnsafeRegister(_ => _greeter.Tell(new GivenUp(greeting)), null))
            response = await greeting.Welcomed.Task.ConfigureAwait(false);

        // In an application's own actor system, the client has no access to the certificate and cannot open a TLS connection itself.
        var isTrusted = _tls is not null || !_scheme.Contains("ssl", StringComparison.Ordinal);
        if (response.Welcome.Self.HasLanePort && isTrusted)
        {
            var host = address[..address.LastIndexOf(':')];
            try
            {
                var connection = await LaneConnection.ConnectAsync(
                    host, response.Welcome.Self.LanePort, _tls?.ToConnect(host), hello, loop, cancellationToken).ConfigureAwait(false);
                return (connection, response.Welcome);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // A firewall may block the lane port but not the Akka port, so fall back to Akka messages.
            }
        }

        return (new AkkaConnection(_greeter, response.Node, hello.Session), response.Welcome);
    }

    /// <summary>Stops the actor, and with it all traffic over Akka.</summary>
    public Task CloseAsync() => _greeter.GracefulStop(TimeSpan.FromSeconds(5));
}
