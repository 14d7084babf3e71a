namespace AkkaKv.Protocol;

/// <summary>
/// A request that a client can send, such as <see cref="Get"/>, <see cref="Put"/>, <see cref="Delete"/>, <see cref="Add"/>,
/// <see cref="MultiGet"/>, <see cref="MultiPut"/>, <see cref="ListKeys"/>, <see cref="QueryIndex"/> or <see cref="Scan"/>. The response is
/// a <see cref="ClientReply"/>.
/// </summary>
public interface IClientRequest : IProtocolMessage
{
    /// <summary>The request timeout; null for the client's default.</summary>
    TimeSpan? Timeout { get; }
}
