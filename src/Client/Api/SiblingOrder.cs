using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The concurrent values of a key. A value wins over a concurrent delete.</summary>
internal static class SiblingOrder
{
    /// <summary>The versions that have a value, the oldest first.</summary>
    public static VersionedValue[] Values(Found found) => found.Versions is [var only]
        ? [only]
        : [.. found.Versions.Where(version => !version.IsDeleted).OrderBy(version => version.WrittenAt)];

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
