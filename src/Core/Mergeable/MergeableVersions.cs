using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A version that readers see.</summary>
/// <param name="Version">For a counter, set or map, everything but the value.</param>
/// <param name="State">The merged counter, set or map; null for any other version.</param>
internal readonly record struct MergedVersion(Sibling Version, MergeableState? State);

/// <summary>Merges the counters, sets or maps among a record's siblings when the record is read.</summary>
/// <remarks>
/// <see cref="Record.Merge"/> keeps them as siblings, so replication, hints and repair need not know about them. A sibling holds either an
/// encoded <see cref="MergeableState"/> from an update, or JSON from a put, a restore or a formerly strong key.
/// </remarks>
internal static class MergeableVersions
{
    public static bool IsMergeable(Sibling sibling) =>
        MergeableTypes.Of(sibling.ContentType) is not null && sibling is { IsTombstone: false, DroppedValueHash: null };

    /// <summary>The versions that readers see, with each counter, set or map as JSON.</summary>
    public static ImmutableArray<Sibling> Render(Record record)
    {
        if (record.Siblings is [var only] && !IsState(only)) return record.Siblings;
        return
        [
            // A version without a value comes from a listing that omits values.
            .. Merge(record).Select(merged => merged.State is null || merged.Version.Value.IsEmpty
                ? merged.Version
                : merged.Version with { Value = MergeableJson.Render(merged.State) }),
        ];
    }

    /// <summary>The versions that readers see, in the order of their dots.</summary>
    public static List<MergedVersion> Merge(Record record)
    {
        if (record.Siblings is [var only]) return [new MergedVersion(only, StateOf(only))];
        var shown = Shown(record).Select(sibling => new MergedVersion(sibling, StateOf(sibling))).ToList();
        var merged = shown.Where(version => version.State is not null)
            .GroupBy(version => version.State!.Type, (_, sameType) => MergeType(record, [.. sameType]))
            .ToList();
        if (merged.Count == 0) return shown;

        // Deletes, and values that had expired before the merged one was written, have had their effect on it.
        var latest = merged.MaxBy(version => version.Version.Timestamp);
        var writtenAt = DateTimeOffset.FromUnixTimeMilliseconds(latest.Version.Timestamp.UnixMilliseconds);
        return
        [
            .. merged.Concat(shown.Where(version => version.State is null))
                .Where(version => version == latest || !version.Version.IsDeletedAt(writtenAt))
                .OrderBy(version => version.Version.Dot),
        ];
    }

    private static bool IsState(Sibling sibling) => MergeableTypes.IsState(sibling.Value.Span, sibling.ContentType);

    /// <summary>A state also holds other updates than the one that wrote it, so a retry of that one never hides it.</summary>
    private static List<Sibling> Shown(Record record)
    {
        var plain = RepeatedWrites.Fold(record.Siblings, record.SupersededCopies);
        var deleted = DeleteHorizons.Hidden(record.Siblings, record.SupersededCopies);
        var shown = record.Siblings.Where(sibling => IsState(sibling) ? !Has(deleted, sibling) : Has(plain, sibling)).ToList();
        return shown.Count > 0 ? shown : [.. record.Siblings];

        static bool Has(ImmutableArray<Sibling> siblings, Sibling wanted) => siblings.Any(sibling => sibling.Dot == wanted.Dot);
    }

    /// <summary>Null unless the sibling is a valid counter, set or map.</summary>
    private static MergeableState? StateOf(Sibling sibling)
    {
        if (!IsMergeable(sibling)) return null;
        var type = MergeableTypes.Of(sibling.ContentType)!.Value;
        if (sibling.Value.IsEmpty) return new MergeableState(type);
        return IsState(sibling)
            ? StateCodec.TryDecode(type, sibling.Value)
            : MergeableJson.TryParse(type, sibling.Value, sibling.Dot, sibling.Timestamp);
    }

    private static MergedVersion MergeType(Record record, List<MergedVersion> sameType)
    {
        var expiresAt = MergedExpiry(sameType);
        var live = WithoutLapsed(sameType, expiresAt);
        var nothing = new MergeableState(sameType[0].State!.Type);
        var branches = record.Siblings
            .Select(sibling => new Branch(sibling.Past, live.Find(version => version.Version.Dot == sibling.Dot).State ?? nothing))
            .ToList();

        var latest = live.Select(version => version.Version).MaxBy(version => (version.Timestamp, version.Dot))!;
        var past = sameType.Aggregate(VersionVector.Empty, (seen, same) => seen.Merge(same.Version.Past.With(same.Version.Dot)));
        return new MergedVersion(latest with { Past = past, ExpiresAtUnixMilliseconds = expiresAt }, StateMerge.Of(record, branches));
    }

    /// <summary>The latest expiry. A sibling without one has merely not seen it, unless it was written afterward.</summary>
    private static long? MergedExpiry(List<MergedVersion> sameType)
    {
        var latest = sameType.Max(version => version.Version.ExpiresAtUnixMilliseconds);
        var isOutlived = sameType.Exists(version =>
            version.Version.ExpiresAtUnixMilliseconds is null && version.Version.Timestamp.UnixMilliseconds >= latest);
        return isOutlived ? null : latest;
    }

    /// <summary>
    /// Leaves out the siblings that had expired before any longer-lived one was written. They act as deletes. The others last as long as
    /// the merged value, so that a concurrent update can extend its life.
    /// </summary>
    private static List<MergedVersion> WithoutLapsed(List<MergedVersion> sameType, long? expiresAt)
    {
        if (expiresAt is null) return sameType.FindAll(version => version.Version.ExpiresAtUnixMilliseconds is null);
        List<MergedVersion> live = [];
        var extendedAt = long.MaxValue;
        foreach (var version in sameType.OrderByDescending(version => version.Version.ExpiresAtUnixMilliseconds ?? expiresAt))
        {
            var end = version.Version.ExpiresAtUnixMilliseconds ?? expiresAt;
            if (end < expiresAt && end <= extendedAt) break;
            live.Add(version);
            extendedAt = Math.Min(extendedAt, version.Version.Timestamp.UnixMilliseconds);
        }

        return live;
    }
}
