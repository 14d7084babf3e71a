using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A prefix whose changes the owners log, even while nobody watches it.</summary>
/// <param name="Id">Identifies the log on each member. It is never reused, so a feed that is declared again starts empty.</param>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Retention">How long a change stays in the log.</param>
/// <param name="LimitBytes">The size of the log on each member, beyond which its oldest changes are removed.</param>
internal sealed record Feed(long Id, ImmutableArray<byte> Prefix, TimeSpan Retention, long LimitBytes)
{
    public const int MaximumCount = 64;
    public const long DefaultLimitBytes = 4L << 30;
    public const long MinimumLimitBytes = 1 << 20;

    public static TimeSpan MinimumRetention => TimeSpan.FromSeconds(1);

    public static TimeSpan MaximumRetention => TimeSpan.FromDays(365);

    /// <summary>True if the feed has all keys with a prefix.</summary>
    public bool Covers(ReadOnlySpan<byte> prefix) => prefix.StartsWith(Prefix.AsSpan());
}
