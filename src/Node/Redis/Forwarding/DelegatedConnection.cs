using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Stands for a connection to another node, with the rights that its user has there.</summary>
/// <param name="grants">The user's rights.</param>
/// <param name="mayHaveLeft">Whether the other node saw the client too long ago to rely on it.</param>
internal sealed class DelegatedConnection(IEnumerable<Wire.AccessGrant> grants, Func<bool> mayHaveLeft) : IRedisConnection
{
    private static readonly Forbidden _denied = new("The user has no right to the key.");

    private readonly AccessGrant[] _grants = [.. grants.Select(AccessPolicyCodec.FromWire)];

    /// <summary>Set by a failed check, which the client's node must repeat for its audit log.</summary>
    public bool WasDenied { get; set; }

    /// <summary>A blocking command then returns to its own node, which can check the socket.</summary>
    public bool HasClientLeft => mayHaveLeft();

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
