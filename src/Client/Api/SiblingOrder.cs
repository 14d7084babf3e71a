using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Resolves a key's siblings to one value. A value wins over a concurrent delete.</summary>
internal static class SiblingOrder
{
    /// <summary>The values, the oldest first.</summary>
    public static T[] Values<T>(Found found, ReadOnlyMemory<byte> key, AkkaKvSerializer serializer) =>
        found.Versions is [var only]
            ? [ValueCodec.Decode<T>(serializer, key, only.Value, only.ContentType)]
            : [.. found.Versions.Where(version => !version.IsDeleted).OrderBy(version => version.WrittenAt)
                .Select(version => ValueCodec.Decode<T>(serializer, key, version.Value, version.ContentType))];

    /// <summary>Merges the values if the type is mergeable; otherwise returns the last one.</summary>
    public static T Merged<T>(IReadOnlyList<T> values)
    {
        var merged = values[0];
        foreach (var next in values.Skip(1)) merged = merged is IMergeable<T> mergeable && next is not null ? mergeable.Merge(next) : next;
        return merged;
    }

    /// <summary>The value that expires last; null if one of them never does.</summary>
    public static VersionedValue? LastToExpire(Found found)
    {
        VersionedValue? last = null;
        foreach (var version in found.Versions)
        {
            if (version.IsDeleted) continue;
            if (version.ExpiresAtUnixMilliseconds is null) return null;
            if (last is null || version.ExpiresAtUnixMilliseconds > last.ExpiresAtUnixMilliseconds) last = version;
        }

        return last;
    }
}
