using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A version that readers see.</summary>
/// <param name="Version">For a counter, set or map, everything but the value.</param>
/// <param name="State">The merged counter, set or map; null for any other version.</param>
internal readonly record struct MergedVersion(Sibling Version, MergeableState? State);

/// <summary>Merges the counters, sets or maps among a record's siblings when the record is read.</summary>
/// <remarks>
/// <see cref="Record.Merge"/> keeps them as siblings, so replication, hints and repair need not know about them. A sibling holds either an
/// encoded <see cref="MergeableState"/> from an update, or JSON from a put, a restore or a formerly strong key. A plain integer
/// beside a counter counts as a counter too.
/// </remarks>
internal static class MergeableVersions
{
    public static bool IsMergeable(Sibling sibling) =>
        MergeableTypes.Of(sibling.ContentType) is not null && sibling is { IsTombstone: false, DroppedValueHash: null };

    /// <summary>True for an encoded state, also one in a tombstone (<see cref="UpdateHistory"/>).</summary>
    public static bool IsState(Sibling sibling) => MergeableTypes.IsState(sibling.Value.Span, sibling.ContentType);

    /// <summary>True for a plain value that a counter can start from.</summary>
    public static bool IsInteger(Sibling sibling) =>
        MergeableTypes.Of(sibling.ContentType) is null && NumberText.Parse(sibling.Value.Span) is not null;

    /// <summary>The versions that readers see, with each counter, set or map as JSON.</summary>
    public static ImmutableArray<Sibling> Render(Record record) =>
        record.Siblings is [{ IsTombstone: false } only] && !IsState(only) ? record.Siblings : [.. Merge(record).Select(Render)];

    /// <summary>One of a record's integers as a counter, with the history of the other siblings.</summary>
    public static MergedVersion AsCounter(Record record, Sibling integer) =>
        MergeType(record, [new MergedVersion(integer, CounterOf(integer))]);

    /// <summary>The versions that readers see, in the order of their dots.</summary>
    public static List<MergedVersion> Merge(Record record)
    {
        if (record.Siblings is [var only]) return [new MergedVersion(only, StateOf(only))];
        var shown = Shown(record).Select(sibling => new MergedVersion(sibling, StateOf(sibling))).ToList();
        if (shown.Exists(version => version.State?.Type == MergeableType.Counter))
            shown = shown.ConvertAll(one => IsInteger(one.Version) ? one with { State = CounterOf(one.Version) } : one);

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

    private static Sibling Render(MergedVersion merged)
    {
        if (merged.Version.IsTombstone) return merged.Version with { Value = default, ContentType = "" };

        // A version without a value comes from a listing that omits values.
        if (merged.State is null || merged.Version.Value.IsEmpty) return merged.Version;
        return merged.Version with { Value = MergeableJson.Render(merged.State) };
    }

    /// <summary>A state also holds other updates than the one that wrote it, so a retry of that one never hides it.</summary>
    private static List<Sibling> Shown(Record record)
    {
        var plain = RepeatedWrites.Fold(record.Siblings, record.SupersededCopies);
        var deleted = DeleteHorizons.Hidden(record.Siblings, record.SupersededCopies);
        var shown = record.Siblings.Where(one => IsState(one) && !one.IsTombstone ? !Has(deleted, one) : Has(plain, one)).ToList();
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

    private static MergeableState CounterOf(Sibling integer)
    {
        var json = NumberText.ToBytes(NumberText.Parse(integer.Value.Span)!.Value);
        return MergeableJson.TryParse(MergeableType.Counter, json, integer.Dot, integer.Timestamp)!;
    }

    private static MergedVersion MergeType(Record record, List<MergedVersion> sameType)
    {
        var type = sameType[0].State!.Type;
        var (state, expiresAt) = GenerationMerge.Of(record, [.. record.Siblings.Select(BranchOf)]);
        var latest = sameType.Select(version => version.Version).MaxBy(version => (version.Timestamp, version.Dot))!;
        var past = sameType.Aggregate(VersionVector.Empty, (seen, same) => seen.Merge(same.Version.Past.With(same.Version.Dot)));
        var merged = latest with { Past = past, ContentType = type.ContentType(), ExpiresAtUnixMilliseconds = expiresAt };
        return new MergedVersion(merged, state);

        Branch BranchOf(Sibling sibling) => sameType.Find(version => version.Version.Dot == sibling.Dot).State is { } own
            ? new Branch(sibling.Past, own) { Generations = [.. own.Expired, Generation.CurrentOf(sibling, own)] }
            : new Branch(sibling.Past, UpdateHistory.Of(sibling, type));
    }
}
