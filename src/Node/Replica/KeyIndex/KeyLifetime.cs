using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Until when a listing must consider a key. The default means that the key is not in the index.</summary>
/// <param name="Seconds">Unix time, rounded up.</param>
internal readonly record struct KeyLifetime(uint Seconds)
{
    public static KeyLifetime None => default;

    public static KeyLifetime Forever => new(uint.MaxValue);

    /// <summary>The lifetime of an entry whose value expires, unless another replica has extended it. Only a sweep can tell.</summary>
    public static KeyLifetime Extensible => new(uint.MaxValue - 1);

    public bool IsIndexed => this != None;

    public bool Expires => IsIndexed && this != Forever;

    /// <summary>The lifetime for an index that may not store expiry times.</summary>
    public static KeyLifetime Of(scoped in PlainRecord record) =>
        record.IsTombstone ? None : Until(record.ExpiresAtUnixMilliseconds ?? long.MaxValue);

    /// <summary>A key with an intent may get a value at any time, and a malformed record must be read to report its error.</summary>
    public static KeyLifetime Of(RecordOutline record)
    {
        if (!record.IsIndexed) return None;
        return record.HasTransactionState || record.Siblings == 0 ? Forever : Until(record.LatestExpiry);
    }

    public static KeyLifetime Until(long unixMilliseconds) => new((uint)Math.Clamp((unixMilliseconds / 1000) + 1, 1, uint.MaxValue));

    public static KeyLifetime Longer(KeyLifetime one, KeyLifetime other) => one.Seconds > other.Seconds ? one : other;

    /// <summary>False if the time is unknown.</summary>
    public bool HasEndedBy(long? unixMilliseconds) => Expires && Seconds * 1000L <= unixMilliseconds;

    /// <summary>True if the entry's value may have been dropped.</summary>
    public bool MayHaveEndedBy(long? unixMilliseconds) => this == Extensible || HasEndedBy(unixMilliseconds);
}
