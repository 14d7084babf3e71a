namespace AkkaKv.Protocol;

/// <summary>Connects a <see cref="ClientLoop"/> to nodes.</summary>
internal interface INodeDialer
{
    /// <summary>The address at which a member of the ring takes hellos; null while it is unknown.</summary>
    string? AddressOf(ClientRingMember member);

    /// <summary>Connects to a node and sends a hello.</summary>
    /// <param name="address">One of the client's contacts, or a result of <see cref="AddressOf"/>.</param>
    /// <param name="hello">The hello.</param>
    /// <param name="loop">Reads and writes the connection.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <returns>The connection for the frames, and the welcome; null if the welcome will arrive over the connection.</returns>
    /// <exception cref="IOException">The node cannot be reached, or refuses.</exception>
    Task<(LaneConnection Connection, LaneWelcome? Welcome)> DialAsync(string address, LaneHello hello, EventLoop loop, CancellationToken cancellationToken);
}
