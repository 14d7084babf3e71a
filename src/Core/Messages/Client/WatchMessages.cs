using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Watches a key or a prefix. The response is a stream of <see cref="WatchBatch"/> messages, which a <see cref="RequestFailure"/> ends.
/// </summary>
/// <remarks>
/// A watch delivers the current state of each changed key, at least once. Rapid changes may be coalesced, but the final state always
/// arrives. There is no order across keys.
/// </remarks>
public sealed record WatchKeys : IWatchCommand
{
    /// <summary>Creates a watch for a binary key or prefix.</summary>
    public WatchKeys(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>Creates a watch for a key or prefix, which is encoded as UTF-8.</summary>
    public WatchKeys(string key)
        : this(UnicodeText.ToUtf8(key, nameof(key)))
    {
    }

    /// <summary>The key, or the prefix if <see cref="IsPrefix"/> is true. An empty prefix matches all keys.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>True to watch all keys that start with <see cref="Key"/>.</summary>
    public bool IsPrefix { get; init; }

    /// <summary>True to receive the existing keys first. Ignored if <see cref="ResumeToken"/> is set.</summary>
    public bool IncludesExisting { get; init; }

    /// <summary>True to receive rows without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>True if no value with the prefix has a time to live, so that the node need not list it to learn of expiries.</summary>
    internal bool IgnoresExpiry { get; init; }

    /// <summary>
    /// Limits the watch of a prefix to the range of a feed's consumer, whose listings can be resumed at any point.
    /// </summary>
    internal KeyPart Part { get; init; }

    /// <summary>
    /// The last <see cref="WatchBatch.ResumeToken"/> of an earlier watch of the same key or prefix, from any node; empty for a new watch.
    /// </summary>
    public string ResumeToken { get; init; } = "";

    /// <inheritdoc/>
    public string Id { get; init; } = "";
}

/// <summary>The next events of a watch. A batch without events only reports progress.</summary>
/// <param name="Events">The events, in the order in which to apply them.</param>
/// <param name="ResumeToken">
/// Continues the watch after these events, at any node. Save it only after you have processed all of them. It is never empty, and consists
/// of URL-safe ASCII characters.
/// </param>
public sealed record WatchBatch(ImmutableArray<WatchEvent> Events, string ResumeToken) : ClientReply;

/// <summary>One of <see cref="KeyChanged"/>, <see cref="KeyDeleted"/>, <see cref="WatchReset"/> and <see cref="WatchCaughtUp"/>.</summary>
public abstract record WatchEvent;

/// <summary>A key has a new value, or is part of a listing.</summary>
/// <param name="Key">The key.</param>
/// <param name="Row">The result of reading the key.</param>
public sealed record KeyChanged(ReadOnlyMemory<byte> Key, Found Row) : WatchEvent;

/// <summary>A key has no value, because it was deleted or has expired. The watcher may never have seen a value for it.</summary>
/// <param name="Key">The key.</param>
public sealed record KeyDeleted(ReadOnlyMemory<byte> Key) : WatchEvent;

/// <summary>
/// Changes may have been missed. All existing keys follow, and then <see cref="WatchCaughtUp"/>. A key that is not reported between the two
/// events no longer exists.
/// </summary>
/// <param name="Reason">The cause.</param>
public sealed record WatchReset(WatchResetReason Reason) : WatchEvent;

/// <summary>
/// The watch is established, and the listing or the changes since the resume token have been delivered. This event occurs once at the start
/// of every watch, and once after each <see cref="WatchReset"/> unless another reset interrupts the listing.
/// </summary>
public sealed record WatchCaughtUp : WatchEvent;

/// <summary>The causes of a <see cref="WatchReset"/>. The numeric values are part of the wire format.</summary>
public enum WatchResetReason
{
    /// <summary>The nodes no longer have all changes since the resume token, or it was issued during the listing after a reset.</summary>
    TokenExpired = 0,

    /// <summary>The watcher read its events so slowly that the nodes no longer have the changes that it lacks.</summary>
    SlowConsumer = 1,

    /// <summary>All logs of some keys were lost, a rule for the keys has changed, or the cluster was recovered.</summary>
    ChangesLost = 2,
}

/// <summary>A member does not publish its changes. No supported release returns this failure, but stored events may contain it.</summary>
/// <param name="Node">The member's name.</param>
public sealed record WatchUnsupported(string Node) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => $"Keys cannot be watched yet: {Node} runs a release without watches. Upgrade all nodes.";
}

/// <summary>The node serves as many watches as it may.</summary>
/// <param name="Limit">The maximum number of watches on the node.</param>
public sealed record TooManyWatches(int Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        Text($"The node already serves {Limit} watches (akkakv.watch.max-watches). Use another node, or raise the limit.");
}
