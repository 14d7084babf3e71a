using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// A strictly serializable transaction on strong keys: if all conditions hold, all operations take effect at one moment. The response is
/// <see cref="Transacted"/>, <see cref="ConditionFailed"/> or another <see cref="RequestFailure"/>. Any failure other than
/// <see cref="RequestTimeout"/> means that this attempt changed nothing.
/// </summary>
/// <param name="Conditions">Checked before the first operation.</param>
/// <param name="Operations">
/// <see cref="Get"/>, <see cref="Put"/>, <see cref="Delete"/> and <see cref="Add"/> requests without a context, condition or write ID of
/// their own. They run in order, and each sees the earlier ones.
/// </param>
public sealed record Transact(ImmutableArray<TransactionCondition> Conditions, ImmutableArray<ClientRequest> Operations) : IClientRequest
{
    /// <summary>The maximum number of distinct keys.</summary>
    public const int MaximumKeys = 32_768;

    /// <summary>The maximum number of operations, and also of conditions.</summary>
    public const int MaximumOperations = 100_000;

    /// <summary>The maximum total size of the values of the puts.</summary>
    public const int MaximumBytes = 64 * 1024 * 1024;

    /// <summary>The maximum size of the values that a read-only transaction returns.</summary>
    public const int MaximumResultBytes = 4 * 1024 * 1024;

    /// <summary>The maximum size of the values that the gets of a writing transaction return, which are stored for retries.</summary>
    public const int MaximumStoredResultBytes = 1024 * 1024;

    /// <summary>How long after its ID was created a transaction can still take effect.</summary>
    public static TimeSpan RetryWindow { get; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// An ID from <see cref="WriteIdSource.NextStamp()"/>. A retry with the same ID, marked as a retry, takes effect at most once at any
    /// node, and returns the original result. If null, a resent request is a new transaction.
    /// </summary>
    public WriteId? WriteId { get; init; }

    /// <summary>How long the transaction may take, at most 60 s; null for the node's default.</summary>
    /// <remarks>Above 1,000 keys, conditions or operations, or 4 MiB, a transaction runs for as long as it makes progress.</remarks>
    public TimeSpan? Timeout { get; init; }

    /// <summary>True if no operation writes.</summary>
    public bool IsReadOnly => Operations.All(operation => operation is Get);

    /// <summary>Names the reservation that this request makes (<see cref="ReservesFor"/>) or uses; empty for none.</summary>
    internal Guid Reservation { get; init; }

    /// <summary>
    /// If positive, a read-only transaction keeps its keys locked for this long, at most <see cref="Reserve.MaximumDuration"/>, or until
    /// the same node has run another transaction with its <see cref="Reservation"/>. The locks can be lost, so only that transaction's
    /// conditions prove that the values were consistent.
    /// </summary>
    internal TimeSpan ReservesFor { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    /// <summary>The memory that a node reserved before it received the request, if any. It is not serialized.</summary>
    internal IDisposable? Memory { get; init; }

    /// <summary>The keys of the conditions and operations, with duplicates.</summary>
    internal IEnumerable<ReadOnlyMemory<byte>> Keys =>
        Conditions.Select(condition => condition.Key).Concat(Operations.Select(operation => operation.Key));
}

/// <summary>The kinds of <see cref="TransactionCondition"/>. The numeric values are part of the wire format.</summary>
public enum TransactionConditionKind
{
    /// <summary>The key has a value.</summary>
    Exists = 1,

    /// <summary>The key has no value.</summary>
    DoesNotExist = 2,

    /// <summary>The key has a value with the given version.</summary>
    VersionIs = 3,

    /// <summary>The key is a lock with the given fencing token: it has been neither released nor acquired by another holder.</summary>
    HoldsLock = 4,
}

/// <summary>A condition of a transaction.</summary>
/// <param name="Key">The key.</param>
/// <param name="Kind">The type of comparison.</param>
public sealed record TransactionCondition(ReadOnlyMemory<byte> Key, TransactionConditionKind Kind)
{
    /// <summary>The expected version, from an earlier response.</summary>
    public string Version { get; init => field = UnicodeText.Checked(value); } = "";

    /// <summary>The expected fencing token.</summary>
    public long FencingToken { get; init; }

    /// <inheritdoc cref="TransactionConditionKind.Exists"/>
    public static TransactionCondition Exists(string key) => new(UnicodeText.ToUtf8(key), TransactionConditionKind.Exists);

    /// <inheritdoc cref="TransactionConditionKind.DoesNotExist"/>
    public static TransactionCondition DoesNotExist(string key) => new(UnicodeText.ToUtf8(key), TransactionConditionKind.DoesNotExist);

    /// <inheritdoc cref="TransactionConditionKind.VersionIs"/>
    public static TransactionCondition VersionIs(string key, string version) =>
        new(UnicodeText.ToUtf8(key), TransactionConditionKind.VersionIs) { Version = version };

    /// <inheritdoc cref="TransactionConditionKind.HoldsLock"/>
    public static TransactionCondition HoldsLock(string key, long fencingToken) =>
        new(UnicodeText.ToUtf8(key), TransactionConditionKind.HoldsLock) { FencingToken = fencingToken };
}

/// <summary>The transaction has committed durably.</summary>
/// <param name="Results">One for each operation, in order.</param>
public sealed record Transacted(ImmutableArray<OperationResult> Results) : ClientReply;

/// <summary>A key after one operation of a transaction.</summary>
/// <param name="Version">The key's version; empty if it has no value. All writes of a key in one transaction share a version.</param>
public sealed record OperationResult(string Version)
{
    /// <summary>True if the key has a value.</summary>
    public bool Exists => Version.Length > 0;

    /// <summary>The value that a get has read, or the sum of an add as decimal text; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The content type of <see cref="Value"/>; empty for none.</summary>
    public string ContentType { get; init; } = "";

    /// <summary>When <see cref="Value"/> expires, in Unix milliseconds; null if it does not.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }
}

/// <summary>A condition of a transaction does not hold. Nothing was changed.</summary>
/// <param name="Index">The position of the first such condition, from 0.</param>
/// <param name="Reason">The key and what was found, as a clause.</param>
/// <param name="Version">The key's current version; empty if it has no value.</param>
public sealed record ConditionFailed(int Index, string Reason, string Version) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"The condition at index {Index} failed: {Reason}. Nothing was changed. Read the keys again before retrying.");
}

/// <summary>A transaction could not commit before its timeout. Nothing was changed.</summary>
/// <param name="Reason">The cause, as a clause.</param>
public sealed record TransactionAborted(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => $"The transaction was aborted because {Reason}. Nothing was changed. Try again.";
}
