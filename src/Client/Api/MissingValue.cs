namespace AkkaKv;

/// <summary>What a key without a value reads as.</summary>
internal static class MissingValue
{
    /// <summary>Returns null. The default of a type that cannot be null, such as 0, would pass for a stored value.</summary>
    /// <exception cref="InvalidOperationException">The type cannot be null.</exception>
    public static T? Of<T>(string key) => default(T) is null
        ? default
        : throw new InvalidOperationException(
            $"The key '{key}' has no value, and {typeof(T)} cannot be null. Check Exists, or the Kind of a change, before reading Value, "
            + "or use a nullable type, such as int?.");
}
