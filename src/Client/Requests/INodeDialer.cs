namespace AkkaKv.Protocol;

/// <summary>Connects a <see cref="ClientLoop"/> to nodes.</summary>
internal interface INodeDialer
{
    /// <summary>The address at which a ring member accepts hellos; null while it is unknown.</summary>
    string? AddressOf(ClientRingMember member);

    /// <summary>Connects to a node and sends a hello.</summary>
    /// <param name="address">One of the client's contacts, or a result of <see cref="AddressOf"/>.</param>
    /// <param name="hello">The hello.</param>
    /// <param name="loop">Reads and writes the connection.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <returns>The connection and the welcome. The welcome is null if it will arrive over the connection.</returns>
    /// <exception cref="IOException">The node is unreachable or rejects the hello.</exception>
    Task<(LaneConnection Connection, LaneWelcome? Welcome)> DialAsync(
        string address, LaneHello hello, EventLoop loop, CancellationToken cancellationToken);
}
