using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Stands for a connection to another node, with the rights that its user has there.</summary>
internal sealed class DelegatedConnection(IEnumerable<Wire.AccessGrant> grants) : IRedisConnection
{
    private static readonly Forbidden _denied = new("The user has no right to the key.");

    private readonly AccessGrant[] _grants = [.. grants.Select(AccessPolicyCodec.FromWire)];

    /// <summary>Set by a failed check, which the client's node must repeat for its audit log.</summary>
    public bool WasDenied { get; set; }

    public RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right)
    {
        foreach (var grant in _grants)
        {
            if (grant.Allows(right, key)) return null;
        }

        WasDenied = true;
        return _denied;
    }

    // Only session commands need the remaining members, and they run on the client's node.
    public RequestFailure? Check(IProtocolMessage request) => throw new NotSupportedException();

    public bool MayRead(ReadOnlySpan<byte> key) => throw new NotSupportedException();

    public void Push(RespValue message) => throw new NotSupportedException();

    public void Close(RespValue? error = null) => throw new NotSupportedException();
}
