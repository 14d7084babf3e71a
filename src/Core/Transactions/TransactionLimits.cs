namespace AkkaKv.Protocol;

/// <summary>Validates a <see cref="Transact"/> request without knowing the cluster.</summary>
internal static class TransactionLimits
{
    /// <summary>Returns the failure, or null if the request is valid.</summary>
    public static RequestFailure? Validate(Transact request, int valueBytesLimit)
    {
        var entries = Math.Max(request.Conditions.Length, request.Operations.Length);
        if (entries <= Transact.MaximumKeys && request.Conditions.Length + request.Operations.Length > Transact.MaximumKeys)
            entries = request.Keys.Distinct(KeyComparer.Instance).Count();
        if (entries > Transact.MaximumKeys) return new TooManyEntries(entries, Transact.MaximumKeys);
        foreach (var condition in request.Conditions)
        {
            if (Validate(condition) is { } failure) return failure;
        }

        foreach (var operation in request.Operations)
        {
            if ((Validate(operation) ?? RequestLimits.Validate(operation, valueBytesLimit)) is { } failure) return failure;
        }

        return BytesOf(request) is > Transact.MaximumBytes and var bytes
            ? new RequestTooLarge(bytes, Transact.MaximumBytes)
            : RequestLimits.Validate(request, valueBytesLimit);
    }

    /// <summary>The size of a request as counted toward <see cref="Transact.MaximumBytes"/>.</summary>
    public static long BytesOf(Transact request) => request.Operations.Sum(MultiRequest.BytesOf)
        + request.Conditions.Sum(condition => (long)MultiRequest.EntryBytes + condition.Key.Length + condition.Version.Length);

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
