using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a transaction has used, or the limits on that.</summary>
internal readonly record struct TransactionSize
{
    private const string ValueBytesLimitName = "transaction-value-bytes";

    private const long MiB = 1024 * 1024;

    /// <summary>The most that a batch may use on an event loop. A larger transaction is repeated as a large one.</summary>
    public static TransactionSize Ordinary { get; } = new()
    {
        UsedKeys = Transaction.OrdinaryKeys,
        StoredKeys = Transaction.OrdinaryKeys,
        ChangedKeys = 2 * Transaction.OrdinaryKeys,
        ValueBytes = 4 * MiB,
        PageBytes = 4 * MiB,
        ReadBytes = 16 * MiB,
    };

    /// <summary>Deletes and reads have higher limits than writes, because job queues remove a whole backlog in one script.</summary>
    public static TransactionSize Largest { get; } = new()
    {
        UsedKeys = 1_048_576,
        StoredKeys = Transact.MaximumKeys,
        ChangedKeys = 262_144,
        ValueBytes = 64 * MiB,
        PageBytes = 512 * MiB,
        ReadBytes = 1024 * MiB,
    };

    /// <summary>The keys that are read, whether or not they exist. Pages do not count.</summary>
    public int UsedKeys { get; init; }

    /// <summary>The clients' keys that get a value.</summary>
    public int StoredKeys { get; init; }

    /// <summary>The keys and pages that are written or deleted.</summary>
    public int ChangedKeys { get; init; }

    /// <summary>The size of the new values of clients' keys.</summary>
    public long ValueBytes { get; init; }

    /// <summary>The size of the new pages, and of other hidden keys.</summary>
    public long PageBytes { get; init; }

    /// <summary>The size of the values that are read. Pages do not count.</summary>
    public long ReadBytes { get; init; }

    /// <summary>True if a transaction has failed because of its size, so that a part of it may succeed.</summary>
    public static bool IsExceededBy(RequestFailure? failure) =>
        failure is TooManyEntries or RequestTooLarge or BadRequest { Limit: not null };

    /// <summary>The failure for a limit. It does not name the actual size, which is unknown because the run has stopped.</summary>
    public static BadRequest Refusal(string limit, FormattableString excess) =>
        new($"The transaction {FormattableString.Invariant(excess)}. Nothing was changed. Split it into several.") { Limit = limit };

    /// <summary>Counts a write.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isFirst">False if the transaction has written the key before.</param>
    /// <param name="previous">The value of that earlier write.</param>
    /// <param name="value">The new value; null for a delete.</param>
    public TransactionSize WithWrite(ReadOnlySpan<byte> key, bool isFirst, StoredValue? previous, StoredValue? value)
    {
        var changedKeys = isFirst ? ChangedKeys + 1 : ChangedKeys;
        var addedBytes = (value?.Bytes.Length ?? 0) - (previous?.Bytes.Length ?? 0);
        if (TransactionKeys.Contains(key)) return this with { ChangedKeys = changedKeys, PageBytes = PageBytes + addedBytes };
        var addedKeys = (value is null ? 0 : 1) - (previous is null ? 0 : 1);
        return this with { ChangedKeys = changedKeys, StoredKeys = StoredKeys + addedKeys, ValueBytes = ValueBytes + addedBytes };
    }

    /// <summary>The failure for the first limit that this size exceeds; null if there is none.</summary>
    public BadRequest? ExcessOver(in TransactionSize limit)
    {
        if (UsedKeys > limit.UsedKeys) return Refusal("transaction-reads", $"uses more than {limit.UsedKeys} keys");
        if (StoredKeys > limit.StoredKeys) return Refusal("transaction-keys", $"stores values in more than {limit.StoredKeys} keys");
        if (ChangedKeys > limit.ChangedKeys)
            return Refusal("transaction-changes", $"changes or deletes more than {limit.ChangedKeys} keys and pages of collections");
        if (ValueBytes > limit.ValueBytes) return Refusal(ValueBytesLimitName, $"writes more than {limit.ValueBytes / MiB} MiB of values");
        if (PageBytes > limit.PageBytes)
            return Refusal("transaction-page-bytes", $"rewrites more than {limit.PageBytes / MiB} MiB of collections");
        return ReadBytes > limit.ReadBytes ? Refusal("transaction-read-bytes", $"reads more than {limit.ReadBytes / MiB} MiB") : null;
    }
}
