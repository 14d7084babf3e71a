using System.Collections.Immutable;
using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>The keys as one transaction sees them, including its own writes.</summary>
internal interface ITransactionKeys
{
    /// <summary>Unix time in milliseconds. It stays the same throughout the transaction.</summary>
    long Now { get; }

    /// <summary>A key's value and revision. A key that the transaction has written has the revision that it will get.</summary>
    KeyRead Read(ReadOnlyMemory<byte> key);

    /// <summary>Writes a key, or deletes it if the value is null.</summary>
    void Set(ReadOnlyMemory<byte> key, StoredValue? value);
}

/// <summary>The meaning of a valid <see cref="Transact"/> request. Pure.</summary>
internal static class TransactionEvaluator
{
    /// <summary>Returns <see cref="Transacted"/>, or a failure, after which the caller must discard the writes.</summary>
    /// <param name="request">The request.</param>
    /// <param name="keys">The keys.</param>
    /// <param name="present">Converts a stored value to the one that a get returns.</param>
    public static ClientReply Run(Transact request, ITransactionKeys keys, Func<StoredValue, StoredValue>? present = null)
    {
        for (var index = 0; index < request.Conditions.Length; index++)
        {
            var condition = request.Conditions[index];
            var read = keys.Read(condition.Key);
            if (Violation(condition, read) is { } found)
                return new ConditionFailed(index, $"{Describe(condition.Key)} {found}", VersionOf(read));
        }

        var results = ImmutableArray.CreateBuilder<OperationResult>(request.Operations.Length);
        var limit = request.IsReadOnly ? Transact.MaximumResultBytes : Transact.MaximumStoredResultBytes;
        var bytes = 0L;
        foreach (var operation in request.Operations)
        {
            if (Apply(operation, keys) is { } failure) return failure;
            var read = keys.Read(operation.Key);
            if (operation is Get && read.Value is { } stored && present is not null) read = read with { Value = present(stored) };
            var result = ResultOf(operation, read);
            results.Add(result);
            if (operation is Get) bytes += result.Value.Length;
            if (bytes <= limit) continue;
            return new BadRequest($"The transaction returns more than {limit >> 20} MiB of values. Nothing was changed. Read fewer keys.");
        }

        return new Transacted(results.MoveToImmutable());
    }

    /// <summary>Gives a transaction's put an exact expiry time. A valid put also needs a time to live, which is then not used.</summary>
    public static Put ExpiringAt(Put put, long unixMilliseconds) =>
        put with { ExpiresAtUnixMilliseconds = unixMilliseconds, TimeToLive = RequestLimits.MaximumTimeToLive };

    /// <summary>Names a key in an error message.</summary>
    public static string Describe(ReadOnlyMemory<byte> key) => $"the key \"{UnicodeText.Printable(key.Span)}\"";

    private static string? Violation(TransactionCondition condition, KeyRead read) => condition.Kind switch
    {
        TransactionConditionKind.DoesNotExist => read.Value is null ? null : "exists",
        TransactionConditionKind.HoldsLock => read.FencingToken == (ulong)condition.FencingToken ? null
            : read.FencingToken == 0 ? "is not a held lock"
            : $"is a lock with the fencing token {read.FencingToken}",
        _ when read.Value is null => "does not exist",
        TransactionConditionKind.VersionIs when VersionOf(read) != condition.Version => $"has version {read.Revision}",
        _ => null,
    };

    private static RequestFailure? Apply(ClientRequest operation, ITransactionKeys keys)
    {
        var (key, before) = (operation.Key, keys.Read(operation.Key));
        switch (operation)
        {
            case Get or Add when before.HasSiblings:
                return new BadRequest(
                    $"Nothing was changed, because {Describe(key)} has concurrent versions from before it became strong. "
                    + "Read it outside a transaction, and write the merged value.");
            case Put put:
                keys.Set(key, new(put.Value, put.ContentType, put.ExpiresAtUnixMilliseconds ?? ExpiryOf(put.TimeToLive, keys)));
                break;
            case Delete when before.Value is not null:
                keys.Set(key, null);
                break;
            case Add add:
                var (sum, unfit) = NumberText.Add(before.Value?.Bytes, add.By);
                if (unfit is not null || before.FencingToken != 0)
                    return new UnfitValue(unfit ?? UnfitValueReason.NoNumber) { Subject = Describe(key) };
                keys.Set(key, (before.Value ?? new(default, "", ExpiryOf(add.TimeToLive, keys))) with { Bytes = NumberText.ToBytes(sum) });
                break;
        }

        return null;
    }

    private static long? ExpiryOf(TimeSpan? timeToLive, ITransactionKeys keys) =>
        timeToLive is { } time ? keys.Now + (long)Math.Ceiling(time.TotalMilliseconds) : null;

    private static OperationResult ResultOf(ClientRequest operation, KeyRead read) => operation is Get or Add && read.Value is { } value
        ? new(VersionOf(read)) { Value = value.Bytes, ContentType = value.ContentType, ExpiresAtUnixMilliseconds = value.ExpiresAt }
        : new(VersionOf(read));

    private static string VersionOf(KeyRead read) => read.Value is null ? "" : read.Revision.ToString(CultureInfo.InvariantCulture);
}
