namespace AkkaKv.Protocol;

/// <summary>
/// Reads a strong key in order with its writes, and delays the other writers until this one has written. A compare-and-set that follows
/// therefore succeeds even on a busy key. The response is <see cref="Found"/>, <see cref="NoValue"/> or a <see cref="RequestFailure"/>.
/// </summary>
/// <remarks>
/// Only nodes send it. It is routed like a write, and its write ID identifies the writer, but it never changes the value. The reservation
/// is kept in the coordinator's memory and may be lost, so the write must still be conditional.
/// </remarks>
internal sealed record Reserve : WriteRequest
{
    /// <summary>Bounds how long a writer that has failed can block a key.</summary>
    public static readonly TimeSpan MaximumDuration = TimeSpan.FromSeconds(1);

    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Reserve(ReadOnlyMemory<byte> key, TimeSpan duration) => (Key, Duration) = (key, duration);

    /// <summary>How long the other writers wait at most. Zero only reads the key, and ends this writer's reservation.</summary>
    public TimeSpan Duration { get; init; }
}

/// <summary>The response to a <see cref="Reserve"/> for a key without a value.</summary>
/// <param name="Revision">The key's revision.</param>
internal sealed record NoValue(ulong Revision) : ClientReply;
