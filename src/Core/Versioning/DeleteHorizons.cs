using System.Buffers.Binary;
using System.Collections.Immutable;
using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>Lets a delete remove the earlier versions that another data center had not replicated when it ran.</summary>
/// <remarks>
/// <para>No vector can cover a version that the coordinator has never seen. A delete without a context therefore also leaves a
/// <em>horizon</em>: a time that certainly precedes its acknowledgment. Readers do not see the versions that were written before it. Like
/// all hidden versions, they stay in the record until a write supersedes them, so merging remains independent of timestamps.</para>
/// <para>A horizon outlives its tombstone, or a put after the delete would expose the deleted value as its sibling. A record keeps only the
/// latest horizon of each actor, and a purge removes them once all owners hold the same record.</para>
/// <para>A late attempt of a delete has a horizon that follows the acknowledgment of its retry. Among the attempts of one delete, only the
/// earliest horizon is therefore in effect.</para>
/// <para>A horizon is an entry of <see cref="Record.SupersededCopies"/>, which every release stores and merges. It has the tombstone's dot.
/// The source of its write ID consists of <see cref="Tag"/> and a hash of the delete's ID, and its number is the time.</para>
/// </remarks>
internal static class DeleteHorizons
{
    private const int SourceBytes = 16;

    private static ReadOnlySpan<byte> Tag => "horizon\0"u8;

    public static bool IsHorizon(SupersededRetry entry)
    {
        Span<byte> source = stackalloc byte[SourceBytes];
        entry.WriteId.Source.TryWriteBytes(source);
        return source.StartsWith(Tag);
    }

    /// <summary>Adds the horizon of a delete that has just been applied to a record.</summary>
    /// <param name="record">The record.</param>
    /// <param name="tombstone">The delete's version.</param>
    /// <param name="unixMilliseconds">Versions with earlier timestamps are hidden.</param>
    public static Record Add(Record record, Sibling tombstone, long unixMilliseconds)
    {
        Invariant.Assert(tombstone.IsTombstone);
        var id = new WriteId(SourceOf(tombstone.WriteId), (ulong)Math.Max(0, unixMilliseconds));
        return new Record(record.Vector, record.Siblings, WithoutReplaced(record.SupersededCopies.Add(new(tombstone.Dot, id))));
    }

    /// <summary>Removes the horizons for which the list has a later one by the same actor.</summary>
    public static ImmutableArray<SupersededRetry> WithoutReplaced(ImmutableArray<SupersededRetry> entries)
    {
        if (entries.Length < 2 || !entries.Any(IsHorizon)) return entries;
        var horizons = entries.Where(IsHorizon).ToList();
        return entries.RemoveAll(entry => IsHorizon(entry)
            && horizons.Exists(other => other.Dot.Actor == entry.Dot.Actor && other.Dot.Counter > entry.Dot.Counter));
    }

    /// <summary>The siblings that a horizon hides.</summary>
    public static ImmutableArray<Sibling> Hidden(ImmutableArray<Sibling> siblings, ImmutableArray<SupersededRetry> entries)
    {
        if (siblings.Length == 1 || !entries.Any(IsHorizon)) return [];
        var horizons = entries.Where(IsHorizon).ToList();
        var retries = siblings.Where(sibling => sibling.WriteId.IsRetry)
            .Select(sibling => (sibling.Dot.Actor, Source: SourceOf(sibling.WriteId)))
            .Concat(entries.Where(entry => entry.IsRetryMark).Select(entry => (entry.Dot.Actor, Source: SourceOf(entry.WriteId))))
            .ToLookup(retry => retry.Source, retry => retry.Actor);
        var effective = horizons.FindAll(horizon => retries[horizon.WriteId.Source].All(actor => IsNotLaterThan(horizon, actor, horizons)));
        return siblings.RemoveAll(sibling => !effective.Exists(horizon => Hides(horizon, sibling)));
    }

    /// <summary>False if the actor's attempt of the same delete has an earlier horizon, or one that is no longer known.</summary>
    private static bool IsNotLaterThan(SupersededRetry horizon, VersionActor actor, List<SupersededRetry> horizons) =>
        horizons.Exists(other => other.Dot.Actor == actor && other.WriteId.Source == horizon.WriteId.Source
            && other.WriteId.Number >= horizon.WriteId.Number);

    private static bool Hides(SupersededRetry horizon, Sibling sibling)
    {
        // The timestamps of restored versions and of former strong keys do not tell when a node wrote them.
        var actor = sibling.Dot.Actor;
        if (actor.Replica == VersionActor.Restore || actor == VersionActor.Agreement) return false;
        var followsDelete = sibling.Dot == horizon.Dot || sibling.Past.Covers(horizon.Dot);
        return !followsDelete && (ulong)sibling.Timestamp.UnixMilliseconds < horizon.WriteId.Number;
    }

    private static Guid SourceOf(WriteId delete)
    {
        Span<byte> id = stackalloc byte[SourceBytes + sizeof(ulong)];
        delete.Source.TryWriteBytes(id);
        BinaryPrimitives.WriteUInt64LittleEndian(id[SourceBytes..], delete.Number);

        Span<byte> source = stackalloc byte[SourceBytes];
        Tag.CopyTo(source);
        BinaryPrimitives.WriteUInt64LittleEndian(source[Tag.Length..], XxHash3.HashToUInt64(id));
        return new Guid(source);
    }
}
