namespace AkkaKv.Protocol;

/// <summary>A multi-key request has too many entries. Nothing was read or written.</summary>
/// <param name="Entries">The number of entries.</param>
/// <param name="Limit">The maximum number of entries.</param>
public sealed record TooManyEntries(int Entries, int Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Text($"The request has {Entries} {Unit}, but the limit is {Limit}. Split it into several requests.");

    /// <summary>What was counted. It is not serialized.</summary>
    internal string Unit { get; init; } = "keys";
}

/// <summary>A multi-key request exceeds the total size limit. Nothing was written.</summary>
/// <param name="Bytes">The total size of its keys and values.</param>
/// <param name="Limit">The maximum size in bytes.</param>
public sealed record RequestTooLarge(long Bytes, long Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"The request has {Bytes} bytes of {Content}, but the limit is {Limit}. Split it into several requests.");

    /// <summary>What was measured. It is not serialized.</summary>
    internal string Content { get; init; } = "keys and values";
}

/// <summary>A value did not fit in the space left in a multi-key response. Applies only to that value's key.</summary>
/// <param name="Bytes">The space that the value needs, in bytes.</param>
/// <param name="Limit">The size limit of the whole response.</param>
public sealed record AnswerTooLarge(long Bytes, long Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"The value ({Bytes} bytes) does not fit in the response, which is limited to {Limit} bytes in total. Read this key separately.");
}
