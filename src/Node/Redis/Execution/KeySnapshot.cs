using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies the state of a strong key.</summary>
/// <param name="ETag">The value's ETag; null if the key has no value, or if the commit does not use <see cref="Condition"/>.</param>
/// <param name="Tag">The <see cref="KeyRead.Tag"/>, which <c>WATCH</c> compares; null if the read did not reveal it.</param>
internal readonly record struct KeyVersion(string? ETag, ulong? Tag)
{
    /// <summary>The condition that holds while the key has this value, or still has none.</summary>
    public WriteCondition Condition => ETag is { } etag ? new(WriteConditionKind.ETagIs, etag) : new(WriteConditionKind.DoesNotExist);

    public static KeyVersion Of(ClientReply read)
    {
        if (read is not Found found) return new(null, null);
        var hasRevision = ulong.TryParse(found.Version, NumberStyles.None, CultureInfo.InvariantCulture, out var revision);
        return new(found.ETag, hasRevision ? KeyRead.TagOf(revision, isUnwritten: false) : null);
    }
}

/// <summary>A key's value between two operations. The default is a missing key.</summary>
internal readonly record struct KeySnapshot(bool Exists, ReadOnlyMemory<byte> Value, string ContentType, long? ExpiresAt)
{
    private static readonly long LongestTimeToLiveMilliseconds = (long)RequestLimits.MaximumTimeToLive.TotalMilliseconds;

    /// <summary>Stands for a key that was not read. It exists, so that a write with an expiry time in the past deletes it.</summary>
    public static KeySnapshot Unread => new(Exists: true, default, "", null);

    public static KeySnapshot Of(KeyState state) => new(state.Exists, state.Value, state.ContentType, state.ExpiresAt);

    public static KeySnapshot Of(StoredValue? value) =>
        value is null ? default : new(Exists: true, value.Bytes, value.ContentType, value.ExpiresAt);

    /// <summary>Converts the response to a read. If the key has siblings, the last write wins.</summary>
    public static KeySnapshot Of(ClientReply read)
    {
        if (read is not Found found) return default;
        var newest = found.Versions[0];
        foreach (var version in found.Versions)
        {
            if (version.WrittenAt.Value > newest.WrittenAt.Value) newest = version;
        }

        return newest.IsDeleted ? default : new(Exists: true, newest.Value, newest.ContentType, newest.ExpiresAtUnixMilliseconds);
    }

    /// <summary>Creates a copy for a command to change.</summary>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <param name="valueBytesLimit">The maximum size of a value.</param>
    public KeyState ToState(long now, int valueBytesLimit) => Exists
        // Only the key's replicas decide that a value has expired, so time stops just before that.
        ? new KeyState(ExpiresAt <= now ? ExpiresAt.Value - 1 : now, valueBytesLimit, Value, ContentType, ExpiresAt)
        : new KeyState(now, valueBytesLimit);

    /// <summary>Creates the request that gives a key this value.</summary>
    public WriteRequest ToWrite(byte[] key, WriteCondition condition, WriteId? id, long now, TimeSpan? timeout) => Exists
        ? new Put(key, Value)
        {
            ContentType = ContentType,
            ExpiresAtUnixMilliseconds = ExpiresAt,
            TimeToLive = ExpiresAt is { } end ? TimeSpan.FromMilliseconds(Math.Clamp(end - now, 1, LongestTimeToLiveMilliseconds)) : null,
            Condition = condition,
            WriteId = id,
            Timeout = timeout,
            OmitsMetadata = true,
            IsFromNode = CollectionTypes.IsReserved(ContentType),
        }
        : new Delete(key) { Condition = condition, WriteId = id, Timeout = timeout, OmitsMetadata = true };
}
