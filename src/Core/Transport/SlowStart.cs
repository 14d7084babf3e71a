namespace AkkaKv.Protocol;

/// <summary>Keeps requests away from a node that is starting or stopping, and returns them gradually.</summary>
/// <remarks>
/// Keys return one after another, so the requests for a key do not alternate between nodes. Reads go first: they run much of the code that
/// writes need, and a slow one is hedged within milliseconds.
/// </remarks>
internal sealed class SlowStart
{
    public const long RampMilliseconds = 3_000;
    public const long WriteDelayMilliseconds = 1_000;

    /// <summary>Since when the node has been ready, in monotonic milliseconds; null while it is not.</summary>
    private long? _readyAt = long.MinValue / 2;

    public bool IsSuspended => _readyAt is null;

    public void Update(bool prefersOthers, long now) => _readyAt = prefersOthers ? null : _readyAt ?? now;

    public bool Admits(Token token, bool isRead, long now) =>
        now - _readyAt > ((byte)(token.Value >> 16) * RampMilliseconds / 256) + (isRead ? 0 : WriteDelayMilliseconds);

    /// <summary>True once every request is admitted.</summary>
    public bool HasEnded(long now) => now - _readyAt > RampMilliseconds + WriteDelayMilliseconds;
}
