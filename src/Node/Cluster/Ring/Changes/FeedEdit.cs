using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Declares, changes or drops the feed of a prefix. Nothing moves.</summary>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Retention">How long changes are kept; null to drop the feed.</param>
internal sealed record FeedEdit(ImmutableArray<byte> Prefix, TimeSpan? Retention) : RingEdit
{
    /// <summary>The size limit on each member; null to keep the current one, or to use the default.</summary>
    public long? LimitBytes { get; init; }

    /// <inheritdoc/>
    public override string Text => Retention is { } retention
        ? FormattableString.Invariant($"changes to {Keys} are kept for {DurationOf(retention)}{Limit}")
        : $"changes to {Keys} are no longer kept";

    private string Keys => Prefix.IsEmpty ? "all keys" : $"keys that begin with '{Encoding.UTF8.GetString(Prefix.AsSpan())}'";

    private string Limit => LimitBytes is { } bytes ? FormattableString.Invariant($", up to {bytes >> 20:N0} MiB on each node") : "";

    /// <exception cref="RingChangeException">The edit is invalid.</exception>
    public RingDocument ApplyTo(RingDocument ring)
    {
        var current = ring.Feeds.FirstOrDefault(feed => feed.Prefix.AsSpan().SequenceEqual(Prefix.AsSpan()));
        if (Retention is not { } retention)
        {
            return current is not null
                ? ring with { Feeds = ring.Feeds.Remove(current) }
                : throw new RingChangeException($"There is no feed of {Keys}. 'akkakv status' lists the feeds.");
        }

        if (Validate(ring, retention, isNew: current is null) is { } error) throw new RingChangeException(error);
        if (current is not null)
        {
            var changed = current with { Retention = retention, LimitBytes = LimitBytes ?? current.LimitBytes };
            return ring with { Feeds = ring.Feeds.Replace(current, changed) };
        }

        // No earlier ring can have used this ID.
        var id = ring.Feeds.Select(feed => feed.Id + 1).Append(ring.Epoch << 16).Max();
        return ring with { Feeds = ring.Feeds.Add(new Feed(id, Prefix, retention, LimitBytes ?? Feed.DefaultLimitBytes)) };
    }

    private static string DurationOf(TimeSpan time) => time.Ticks switch
    {
        var ticks when ticks % TimeSpan.TicksPerHour == 0 => FormattableString.Invariant($"{time.TotalHours} h"),
        var ticks when ticks % TimeSpan.TicksPerMinute == 0 => FormattableString.Invariant($"{time.TotalMinutes} min"),
        _ => FormattableString.Invariant($"{time.TotalSeconds} s"),
    };

    private string? Validate(RingDocument ring, TimeSpan retention, bool isNew) =>
        retention < Feed.MinimumRetention || retention > Feed.MaximumRetention ? "The retention must be from 1 second to 365 days."
        : LimitBytes < Feed.MinimumLimitBytes ? "The size limit must be at least 1 MiB."
        : isNew && ring.Feeds.Length >= Feed.MaximumCount
            ? $"The cluster already has {Feed.MaximumCount} feeds. Drop one, or replace several with one of a shorter prefix."
        : null;
}
