using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Protocol;

/// <summary>A strong key's value as transactions read and write it. Null stands for a key without a value.</summary>
/// <param name="Bytes">The value.</param>
/// <param name="ContentType">The content type; empty for none.</param>
/// <param name="ExpiresAt">Unix time in milliseconds; null if the value does not expire.</param>
internal sealed record StoredValue(ReadOnlyMemory<byte> Bytes, string ContentType = "", long? ExpiresAt = null);

/// <summary>Identifies one attempt to commit.</summary>
/// <param name="Decision">Names the key that records whether the attempt has committed.</param>
/// <param name="Number">Increases with each attempt that uses that key.</param>
internal readonly record struct AttemptId(Guid Decision, ulong Number);

/// <summary>A provisional write. Until it is resolved, nothing reads, writes or expires its key.</summary>
internal sealed record Intent(AttemptId Attempt)
{
    /// <summary>How many revisions a commit adds: one for each transaction that wrote the key. With 0, the intent is only a lock.</summary>
    public uint Changes { get; init; }

    public StoredValue? Value { get; init; }

    /// <summary>The ID of the running backup's snapshot; 0 for none.</summary>
    public ulong Snapshot { get; init; }

    /// <summary>The stamp at which an attempt that waits for other intents was first submitted; 0 if it never waits.</summary>
    public ulong StartedAt { get; init; }

    /// <summary>The request that stored the intent.</summary>
    public WriteId StagedBy { get; init; }

    /// <summary>Wait-die (Rosenkrantz et al., 1978): only an older attempt waits for one that can itself wait, so no cycle forms.</summary>
    public bool WaitsFor(Intent holder) =>
        StartedAt != 0 && holder.Attempt != Attempt && (holder.StartedAt == 0 || StartedAt < holder.StartedAt);
}

/// <summary>A request for one key of a transaction. Only nodes send it. The response is a <see cref="KeyRead"/> or a failure.</summary>
internal interface ITransactionStep;

/// <summary>A linearizable read that also returns the revision of a missing key.</summary>
internal sealed record ReadKey : ClientRequest, ITransactionStep
{
    [SetsRequiredMembers]
    public ReadKey(ReadOnlyMemory<byte> key) => (Key, IsFromNode) = (key, true);

    /// <summary>True to omit the value, and to report an intent instead of waiting for it.</summary>
    public bool IsValidation { get; init; }
}

/// <summary>Stores an intent, unless the key has another attempt's intent. A lock also returns the key's value.</summary>
internal sealed record StageIntent : WriteRequest, ITransactionStep
{
    [SetsRequiredMembers]
    public StageIntent(ReadOnlyMemory<byte> key, Intent intent) => (Key, Intent, IsFromNode) = (key, intent, true);

    public Intent Intent { get; init; }

    /// <summary>The <see cref="KeyRead.Tag"/> that the key must have; null for any.</summary>
    public ulong? ExpectedTag { get; init; }

    /// <summary>True if the attempt has no other intent. Nothing waits for it then, so it may wait for an attempt of any age.</summary>
    public bool IsFirstLock { get; init; }
}

/// <summary>Applies or discards an attempt's intent, if the key still has it. Idempotent.</summary>
internal sealed record ResolveIntent : WriteRequest, ITransactionStep
{
    [SetsRequiredMembers]
    public ResolveIntent(ReadOnlyMemory<byte> key, AttemptId attempt, bool isCommitted) =>
        (Key, Attempt, IsCommitted, IsFromNode) = (key, attempt, isCommitted, true);

    public AttemptId Attempt { get; init; }

    public bool IsCommitted { get; init; }

    /// <summary>A snapshot that has ended, whose before-image is discarded; 0 for none.</summary>
    public ulong EndedSnapshot { get; init; }
}

/// <summary>The numeric values are part of the wire format.</summary>
internal enum StepStatus
{
    Done = 0,

    /// <summary>The key has changed, or has an intent for which the request does not wait.</summary>
    Conflict = 1,

    /// <summary>The request has waited for an intent, which is still there. It may be sent again.</summary>
    Blocked = 2,
}

/// <summary>The committed state of a strong key.</summary>
internal sealed record KeyRead(ulong Revision) : ClientReply
{
    public static KeyRead Conflict { get; } = new(0) { Status = StepStatus.Conflict };

    public static KeyRead Blocked { get; } = new(0) { Status = StepStatus.Blocked };

    /// <summary>The other members are set only if the step is done.</summary>
    public StepStatus Status { get; init; }

    /// <summary>Null if the key has no value, or if the request omits it.</summary>
    public StoredValue? Value { get; init; }

    /// <summary>True if the key has no record, so that its revision is the purge floor of the replicas that responded.</summary>
    public bool IsUnwritten { get; init; }

    /// <summary>True if the key still has several versions from before it became strong. <see cref="Value"/> is the latest.</summary>
    public bool HasSiblings { get; init; }

    /// <summary>The lock's fencing token; 0 if the key is not a lock.</summary>
    public ulong FencingToken { get; init; }

    /// <summary>The snapshot for which the key holds a before-image; 0 for none.</summary>
    public ulong ImageSnapshot { get; init; }

    /// <summary>Equal in two reads only if the key has not changed between them. A purge can change the tag of a missing key.</summary>
    public ulong Tag => TagOf(Revision, IsUnwritten);

    public static ulong TagOf(ulong revision, bool isUnwritten) => (revision << 1) | (isUnwritten ? 1UL : 0);
}
