namespace AkkaKv.Protocol;

/// <summary>Keeps a client's requests away from a node that is starting or stopping, and returns them gradually.</summary>
/// <remarks>Keys return one after another, so the requests for a key do not alternate between nodes.</remarks>
internal sealed class SlowStart
{
    public const long RampMilliseconds = 3_000;

    /// <summary>Since when the node has been ready, in monotonic milliseconds; null while it is not.</summary>
    private long? _readyAt = long.MinValue / 2;

    public bool IsSuspended => _readyAt is null;

    /// <summary>Records what the node reports about itself.</summary>
    public void Update(bool prefersOthers, long now) => _readyAt = prefersOthers ? null : _readyAt ?? now;

    public bool Admits(Token token, long now) => now - _readyAt > (byte)(token.Value >> 16) * RampMilliseconds / 256;
}
