using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One store's dot epochs. A dot epoch is a generation of the replica's per-key write counters. When the replica may have lost a counter,
/// it closes the epoch and starts a new one, so that it never assigns the same dot twice. Dots from a closed epoch remain comparable.
/// </summary>
/// <remarks>
/// Each method that closes epochs returns once the change is durable. If that fails, it throws <see cref="IOException"/>, and the caller
/// must abort the operation that required the new epoch.
/// </remarks>
internal interface IEpochs
{
    /// <summary>The current epoch for keys with this token.</summary>
    uint Of(Token token);

    /// <summary>Closes all of the store's epochs, because it may have lost dots that other nodes hold.</summary>
    void AdvanceAllEpochs();

    /// <summary>
    /// Closes the epoch of the token's partition. Call this before removing a record with a dot from that epoch: a purged record, or a
    /// fallback copy that was handed off.
    /// </summary>
    void AdvancePartitionEpoch(Token token);

    /// <summary>Closes the epochs of a range that is about to be dropped. The range need not match a current partition.</summary>
    void AdvanceRangeEpochs(TokenRange range);
}
