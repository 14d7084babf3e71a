using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A position in one member's log.</summary>
/// <param name="Member">The member's index in the ring, which never changes.</param>
/// <param name="Position">The position, or <see cref="Unknown"/>.</param>
internal readonly record struct MemberPosition(int Member, long Position)
{
    /// <summary>The member has not responded since the watch began.</summary>
    public const long Unknown = 0;
}

/// <summary>The watcher of a prefix has seen the changes up to a position in each member's log. Compares by content.</summary>
internal sealed record PrefixToken : ResumeToken
{
    /// <summary>The <see cref="WatchTopic.Configuration"/> under which the watcher has seen its keys.</summary>
    public required uint Configuration { get; init; }

    /// <summary>The positions, by ascending member. A former member has one until its log has been read to its end.</summary>
    public required ImmutableArray<MemberPosition> Positions { get; init; }

    /// <summary>The number of members that the ring had. The watcher needs the whole log of any later one.</summary>
    public required int KnownMembers { get; init; }

    /// <summary>The number of replicas in the watcher's data center when it last had all changes.</summary>
    public required int Replicas { get; init; }

    /// <summary>No value that the watcher holds expires before this Unix time, in milliseconds.</summary>
    public required long NextExpiry { get; init; }

    /// <summary>About when the oldest change that the watcher lacks was committed, in Unix seconds. It only serves to report lag.</summary>
    public required long Time { get; init; }

    /// <summary>
    /// When the watch began, in Unix milliseconds; 0 if the clock was wrong. It stands in for the positions that are unknown, and reads as
    /// 0 once there are none, so that the tokens of different watchers become equal.
    /// </summary>
    public long StartTime { get => HasUnknownPosition ? field : 0; init; }

    /// <summary>The Unix time in seconds up to which the watcher has both the changes and the expiries.</summary>
    public long DeliveredThrough => Math.Min(Time, NextExpiry / 1_000);

    public bool HasUnknownPosition => Positions.Any(entry => entry.Position == MemberPosition.Unknown);

    public KeyPart Part { get; init; }

    /// <summary>The members whose logs have recently lacked changes that the watcher needed (<see cref="LogGaps"/>), ascending.</summary>
    public ImmutableArray<int> Gaps { get; init; } = [];

    /// <summary>When the last gap was found, in Unix seconds.</summary>
    public long GapTime { get; init; }

    /// <summary>Where the listing of the existing keys continues; null if there is none.</summary>
    public ReadOnlyMemory<byte>? ListFrom { get; init; }

    public bool Equals(PrefixToken? other) => other is not null
        && (Configuration, KnownMembers, Replicas, NextExpiry, Time, Part, GapTime)
            == (other.Configuration, other.KnownMembers, other.Replicas, other.NextExpiry, other.Time, other.Part, other.GapTime)
        && StartTime == other.StartTime
        && Positions.AsSpan().SequenceEqual(other.Positions.AsSpan())
        && Gaps.AsSpan().SequenceEqual(other.Gaps.AsSpan())
        && ListFrom.HasValue == other.ListFrom.HasValue
        && ListFrom.GetValueOrDefault().Span.SequenceEqual(other.ListFrom.GetValueOrDefault().Span);

    public override int GetHashCode() => Positions.Aggregate(Part.GetHashCode(), HashCode.Combine);

    /// <summary>Adds the members that have joined since.</summary>
    public PrefixToken WithMembersOf(Ring ring)
    {
        var count = ring.Document.Members.Length;
        if (count <= KnownMembers) return this;
        var joined = Enumerable.Range(KnownMembers, count - KnownMembers)
            .Select(member => new MemberPosition(member, LoggedPrefixes.Beginning));
        return this with { KnownMembers = count, Positions = Positions.AddRange(joined) };
    }
}
