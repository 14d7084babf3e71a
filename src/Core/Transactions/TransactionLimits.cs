namespace AkkaKv.Protocol;

/// <summary>Validates a <see cref="Transact"/> request without knowing the cluster.</summary>
internal static class TransactionLimits
{
    /// <summary>The limit on <see cref="BytesOf(Transact)"/>, and on the encoded message, which is smaller.</summary>
    public const int MaximumRequestBytes = 96 * 1024 * 1024;

    /// <summary>A request with more keys, conditions or operations is large.</summary>
    public const int SmallEntries = 1000;

    /// <summary>A request with more bytes is large.</summary>
    public const int SmallBytes = 4 * 1024 * 1024;

    /// <summary>How long a caller waits for a node that runs a large request. The node fails it sooner if it makes no progress.</summary>
    public static TimeSpan LongestRun => Transact.RetryWindow;

    /// <summary>True if the request may outlast its timeout.</summary>
    public static bool IsLarge(Transact request) =>
        request.Conditions.Length > SmallEntries || request.Operations.Length > SmallEntries
        || BytesOf(request) > SmallBytes || KeyCountAbove(request, SmallEntries) is not null;

    /// <summary>Returns the failure, or null if the request is valid.</summary>
    public static RequestFailure? Validate(Transact request, int valueBytesLimit)
    {
        if (ValidateCounts(request.Conditions.Length, request.Operations.Length) is { } tooMany) return tooMany;
        if (KeyCountAbove(request, Transact.MaximumKeys) is { } keys) return new TooManyEntries(keys, Transact.MaximumKeys);
        foreach (var condition in request.Conditions)
        {
            if (Validate(condition) is { } failure) return failure;
        }

        foreach (var operation in request.Operations)
        {
            if ((Validate(operation) ?? RequestLimits.Validate(operation, valueBytesLimit)) is { } failure) return failure;
        }

        return ValidateSize(request.Operations.Sum(ValueBytesOf), BytesOf(request)) ?? RequestLimits.Validate(request, valueBytesLimit);
    }

    public static TooManyEntries? ValidateCounts(int conditions, int operations)
    {
        if (conditions > Transact.MaximumOperations) return new(conditions, Transact.MaximumOperations) { Unit = "conditions" };
        return operations > Transact.MaximumOperations ? new(operations, Transact.MaximumOperations) { Unit = "operations" } : null;
    }

    public static RequestTooLarge? ValidateSize(long valueBytes, long requestBytes)
    {
        if (valueBytes > Transact.MaximumBytes) return new(valueBytes, Transact.MaximumBytes) { Content = "values" };
        return requestBytes > MaximumRequestBytes ? new(requestBytes, MaximumRequestBytes) : null;
    }

    /// <summary>The size of a request's keys, values and strings, plus a fixed overhead for each entry.</summary>
    public static long BytesOf(Transact request)
    {
        var bytes = 0L;
        foreach (var condition in request.Conditions) bytes += BytesOf(condition);
        foreach (var operation in request.Operations) bytes += MultiRequest.BytesOf(operation);
        return bytes;
    }

    public static long BytesOf(TransactionCondition condition) =>
        (long)MultiRequest.EntryBytes + condition.Key.Length + condition.Version.Length;

    public static long ValueBytesOf(ClientRequest operation) => operation is Put put ? put.Value.Length : 0;

    /// <summary>The number of distinct keys; null if it is within the limit.</summary>
    private static int? KeyCountAbove(Transact request, int limit)
    {
        if (request.Conditions.Length + request.Operations.Length <= limit) return null;
        var count = request.Keys.Distinct(KeyComparer.Instance).Count();
        return count > limit ? count : null;
    }

    private static RequestFailure? Validate(TransactionCondition condition) => condition switch
    {
        { Key.Length: < 1 or > KeyLimits.MaximumBytes } => new KeyTooLarge(condition.Key.Length, KeyLimits.MaximumBytes),
        { Kind: TransactionConditionKind.VersionIs, Version: "" } =>
            new BadRequest("A condition has an empty version. To require a missing key, use the condition that it does not exist."),
        { Kind: TransactionConditionKind.HoldsLock, FencingToken: <= 0 } =>
            new BadRequest("A lock condition needs the fencing token that was returned when the lock was acquired."),
        _ when !Enum.IsDefined(condition.Kind) => new BadRequest($"This release does not support the condition {condition.Kind}."),
        _ => null,
    };

    private static BadRequest? Validate(ClientRequest operation) => operation switch
    {
        not (Get or Put or Delete or Add) => new BadRequest("A transaction can contain only get, put, delete and add operations."),
        { Context.IsEmpty: false } or WriteRequest { Condition.Kind: not WriteConditionKind.None } or WriteRequest { WriteId: not null } =>
            new BadRequest("An operation cannot have its own context, condition or write ID. Set them on the transaction."),
        _ => null,
    };
}
