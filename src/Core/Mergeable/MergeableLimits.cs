namespace AkkaKv.Protocol;

/// <summary>Checks updates. Each method returns null, or the failure for the client.</summary>
/// <remarks>A merge can take a value past a limit, so an update that brings it closer to the limit is always accepted.</remarks>
internal static class MergeableLimits
{
    public static BadRequest StatePut { get; } = new(
        "The value is not JSON, but its content type is that of a counter, set or map. Send JSON, or use another content type.");

    public static RequestFailure? Validate(MergeableUpdate update, int valueBytesLimit)
    {
        if (update.Condition.Kind != WriteConditionKind.None)
            return new BadRequest("An update of a counter, set or map cannot have a condition. Omit it, or use a conditional put.");
        if (update is UpdateCounter) return null;
        if (update.Bytes > valueBytesLimit) return new ValueTooLarge(update.Bytes, valueBytesLimit);
        if (update is not UpdateMap map) return null;

        var index = 0;
        while (index < map.Put.Length && MergeableJson.IsFieldValue(map.Put[index].Json.Span)) index++;
        return index == map.Put.Length ? null : new BadRequest(FormattableString.Invariant(
            $"Field {index + 1} of the update is not one JSON value of at most {MergeableJson.FieldDepthLimit} levels. Correct it."));
    }

    public static RequestFailure? CheckSum(Int128 before, Int128 after) =>
        (after > long.MaxValue && after > before) || (after < long.MinValue && after < before)
            ? new UnfitValue(UnfitValueReason.Overflow)
            : null;

    /// <summary>Compares the sizes of a value's JSON.</summary>
    public static RequestFailure? CheckSize(int before, int after, int valueBytesLimit) =>
        after > valueBytesLimit && after > before ? new ValueTooLarge(after, valueBytesLimit) : null;
}
