namespace AkkaKv.Protocol;

/// <summary>
/// Marks the messages between clients and nodes on the data path. They have a schema (<c>akkakv.proto</c>) and a frozen manifest, and
/// <c>ProtocolSerializer</c> serializes them.
/// </summary>
public interface IProtocolMessage;
