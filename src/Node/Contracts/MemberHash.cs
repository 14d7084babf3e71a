using System.IO.Hashing;

namespace AkkaKv.Node;

/// <summary>The 48-bit hash that orders the members of a stored set, sorted set or hash.</summary>
internal static class MemberHash
{
    public const ulong Limit = 1UL << 48;

    public static ulong Of(ReadOnlySpan<byte> member) => XxHash3.HashToUInt64(member) % Limit;
}
