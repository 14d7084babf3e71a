namespace AkkaKv.Protocol;

/// <summary>
/// What a client may ask: <see cref="Get"/>, <see cref="Put"/>, <see cref="Delete"/>, <see cref="Add"/>, <see cref="MultiGet"/>,
/// <see cref="MultiPut"/> and <see cref="Scan"/>. Answered by a <see cref="ClientReply"/>.
/// </summary>
public interface IClientRequest : IProtocolMessage
{
    /// <summary>How long the answer may take; null for the client's default.</summary>
    TimeSpan? Timeout { get; }
}
