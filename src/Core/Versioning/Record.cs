using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace AkkaKv.Protocol;

/// <summary>
/// A replica's immutable state for one key: a version vector of all writes that it has seen, and the versions that none of them supersedes.
/// </summary>
/// <remarks>
/// <para>This is a dotted version vector set (Preguiça et al., "Dotted Version Vectors: Logical Clocks for Optimistic Replication", 2010).
/// If another record's vector covers a version that the record does not hold, the version has been superseded. <see cref="Merge"/> is
/// commutative, associative and idempotent, so replicas that receive the same writes in any order hold the same record.</para>
/// <para>If a client retries a write, two coordinators may both execute it, which gives it two dots. When a copy that was marked as a retry
/// is superseded, the record remembers it (<see cref="SupersededCopies"/>) and hides the other copy if that arrives later. Copies are
/// deduplicated on read (<see cref="Versions"/>), never on merge. Deduplicating on merge is not order-independent: two writes that were
/// each retried after the other, on different replicas, would remove each other, and whether one survived would depend on when a third
/// write arrived. Merging therefore ignores write IDs, and a read returns all writes that superseded each other's copies. This requires the
/// exact <see cref="Sibling.Past"/> of each version.</para>
/// <para>Invariants: there is at least one sibling; siblings have distinct dots, in ascending order; the vector covers the siblings' dots
/// and pasts.</para>
/// </remarks>
internal sealed class Record : IEquatable<Record>
{
    /// <summary>A record with this many siblings rejects writes that would add one.</summary>
    public const int MaximumSiblings = 100;

    /// <summary>The maximum size of an encoded record in bytes.</summary>
    public const int MaximumBytes = 4 * 1024 * 1024;

    private ImmutableArray<Sibling> _versions;
    private VersionVector? _hiddenWrites;

    /// <summary>
    /// Builds a record from its parts, in any order. Throws <see cref="ArgumentException"/> if they violate an invariant.
    /// </summary>
    public Record(VersionVector vector, IEnumerable<Sibling> siblings, IEnumerable<SupersededRetry>? supersededCopies = null)
        : this(vector, Sorted([.. siblings]), SortedCopies.Sorted([.. supersededCopies ?? []]))
    {
    }

    private Record(VersionVector vector, ImmutableArray<Sibling> siblings, ImmutableArray<SupersededRetry> supersededCopies)
    {
        Vector = vector;
        Siblings = siblings;
        SupersededCopies = supersededCopies;
        if (Siblings.IsEmpty) throw new ArgumentException("A record holds at least one sibling.", nameof(siblings));
        for (var i = 0; i < Siblings.Length; i++)
        {
            if (Siblings[i].Dot.Counter == 0) throw new ArgumentException("Dots count from 1.", nameof(siblings));
            if (!vector.Covers(Siblings[i].Dot) || !vector.Descends(Siblings[i].Past))
                throw new ArgumentException($"The vector {vector} does not cover the sibling {Siblings[i].Dot}.", nameof(siblings));
            if (i > 0 && Siblings[i].Dot == Siblings[i - 1].Dot)
                throw new ArgumentException($"Two siblings have the dot {Siblings[i].Dot}.", nameof(siblings));
        }

        foreach (var copy in SupersededCopies)
        {
            if (!vector.Covers(copy.Dot))
                throw new ArgumentException($"The vector {vector} does not cover {copy.Dot}.", nameof(supersededCopies));
        }
    }

    /// <summary>Like the constructor, but takes ownership of the arrays.</summary>
    internal static Record Of(VersionVector vector, Sibling[] siblings, SupersededRetry[] supersededCopies) =>
        new(vector, Sorted(siblings), SortedCopies.Sorted(supersededCopies));

    /// <summary>All writes of the key that the replica has seen.</summary>
    public VersionVector Vector { get; }

    /// <summary>The versions that no write in <see cref="Vector"/> supersedes, in ascending order of their dots.</summary>
    public ImmutableArray<Sibling> Siblings { get; }

    /// <summary>
    /// The superseded versions that were written by retries, and the first attempts that a retry has confirmed, which may still be
    /// siblings. In ascending order of their dots. Clock leads and the horizons of deletes are stored here too.
    /// </summary>
    public ImmutableArray<SupersededRetry> SupersededCopies { get; }

    /// <summary>The distinct write IDs of <see cref="SupersededCopies"/>, without the retry flag.</summary>
    public ImmutableArray<WriteId> SupersededRetries => [.. SupersededCopies.Select(copy => copy.WriteId).Distinct()];

    /// <summary>
    /// The versions that readers see, at least one. A sibling is hidden if the writer of another one saw a retried copy of it, or if it
    /// precedes the horizon of a delete. A write that took effect twice appears only once, under its lower dot. The siblings of a counter,
    /// set or map appear as one version, whose value is JSON.
    /// </summary>
    public ImmutableArray<Sibling> Versions
    {
        get
        {
            if (_versions.IsDefault)
                _versions = HasMergeable ? MergeableVersions.Render(this) : RepeatedWrites.Fold(Siblings, SupersededCopies);
            return _versions;
        }
    }

    /// <summary>True if a sibling is a counter, set or map, or the tombstone that keeps its history.</summary>
    internal bool HasMergeable
    {
        get
        {
            foreach (var sibling in Siblings)
            {
                if (MergeableTypes.Of(sibling.ContentType) is not null && sibling.DroppedValueHash is null) return true;
            }

            return false;
        }
    }

    /// <summary>True for a counter, set or map with siblings, whose pasts tell what they have removed.</summary>
    internal bool NeedsWholePasts => Siblings.Length > 1 && HasMergeable;

    /// <summary>The <see cref="Versions"/> for callers that do not use their values, which saves converting a single one to JSON.</summary>
    internal ImmutableArray<Sibling> VersionHeads => Siblings.Length == 1 ? Siblings : Versions;

    /// <summary>The latest timestamp among the siblings.</summary>
    public HybridTimestamp LatestTimestamp
    {
        get
        {
            var latest = Siblings[0].Timestamp;
            foreach (var sibling in Siblings)
            {
                if (sibling.Timestamp > latest) latest = sibling.Timestamp;
            }

            return latest;
        }
    }

    /// <summary>The siblings that are no copy of any of the <see cref="Versions"/>, and all that their writers had seen.</summary>
    private VersionVector HiddenWrites => _hiddenWrites ??= Versions.Length == Siblings.Length
        ? VersionVector.Empty
        : Siblings.Where(sibling => !Versions.Any(sibling.IsSameWriteAs))
            .Aggregate(VersionVector.Empty, (seen, sibling) => seen.Merge(sibling.Past.With(sibling.Dot)));

    /// <summary>
    /// The hash by which two copies are compared. It covers the key, the vector, the dots, the expiry times and the superseded retries, all
    /// of which affect what readers see; the vector alone does not identify a record. Values and pasts are excluded because a dot
    /// identifies them.
    /// </summary>
    public ulong Hash(ReadOnlySpan<byte> key) => RecordHasher.Hash(this, key);

    /// <summary>The hash of the dots that readers see. This is the strong <c>ETag</c> used by conditional writes.</summary>
    public ulong VersionsHash() => RecordHasher.VersionsHash(this);

    /// <summary>True if a read at that time finds no value.</summary>
    public bool IsDeletedAt(DateTimeOffset now)
    {
        foreach (var version in VersionHeads)
        {
            if (!version.IsDeletedAt(now)) return false;
        }

        return true;
    }

    /// <summary>
    /// True if the record can be purged: every version that readers see is a delete, or had expired by the given time.
    /// </summary>
    /// <param name="expiredBy">Unix time in milliseconds; null to count only versions whose expired value was dropped already.</param>
    public bool IsGone(long? expiredBy) => VersionHeads.All(version =>
        version.IsTombstone || version.DroppedValueHash is not null || version.ExpiresAtUnixMilliseconds <= expiredBy);

    /// <summary>
    /// Returns the record without the values that had expired by the given time, or the same instance if there are none. The vector, dots
    /// and expiry times are kept, so the record has the same hash and supersedes the same versions.
    /// </summary>
    /// <param name="unixMilliseconds">Unix time in milliseconds.</param>
    public Record WithoutValuesExpiredBy(long unixMilliseconds)
    {
        return Siblings.Any(ShouldDrop)
            ? new Record(Vector, Siblings.Select(sibling => ShouldDrop(sibling) ? sibling.WithoutValue() : sibling), SupersededCopies)
            : this;

        // Another replica may have extended the life of a counter, set or map, so only a purge removes one.
        bool ShouldDrop(Sibling sibling) => sibling.DependsOnClock && sibling.ExpiresAtUnixMilliseconds <= unixMilliseconds
            && !MergeableVersions.IsMergeable(sibling);
    }

    /// <summary>
    /// The record with empty values, for readers that want only keys and versions. It must never be stored: other replicas hold the same
    /// versions with their values.
    /// </summary>
    public Record WithoutValues() => new(Vector, Siblings.Select(sibling => sibling with { Value = default }), SupersededCopies);

    /// <summary>
    /// Prunes the vector entries of these actors, except entries needed by a sibling's dot. No store, and no message that can still be
    /// accepted, may contain a version by these actors. Returns the same instance if there is nothing to remove.
    /// </summary>
    public Record Without(IEnumerable<VersionActor> actors)
    {
        var gone = actors.Where(actor => Vector.CounterOf(actor) > 0 && Siblings.All(sibling => sibling.Dot.Actor != actor)).ToHashSet();
        return gone.Count == 0 ? this : new Record(
            Vector.Without(gone),
            Siblings.Select(sibling => sibling with { Past = sibling.Past.Without(gone) }),
            SupersededCopies.Where(copy => !gone.Contains(copy.Dot.Actor)));
    }

    /// <summary>The record without the vector entry of the key's earlier period as a strong key, unless a merge needs that entry.</summary>
    internal Record WithoutAgreement() => NeedsWholePasts ? this : Without([VersionActor.Agreement]);

    /// <summary>
    /// Removes the superseded retries and the horizons of deletes, unless they affect the siblings. This is safe once the record is
    /// identical on all owners and no attempt is still running, because no further copy can arrive. Clock leads are kept. Returns the same
    /// instance if there is nothing to remove.
    /// </summary>
    public Record WithoutForgettableCopies() => WithoutForgettableCopies(Vector);

    /// <inheritdoc cref="WithoutForgettableCopies()"/>
    /// <param name="expired">The writes of which no attempt is still running. The retries that it does not cover are kept.</param>
    internal Record WithoutForgettableCopies(VersionVector expired)
    {
        // Retries determine which horizons are in effect, so both stay while a horizon hides a sibling.
        if (expired.IsEmpty || !DeleteHorizons.Hidden(Siblings, SupersededCopies).IsEmpty) return this;
        var needed = SupersededCopies.RemoveAll(copy => copy.IsDeleteHorizon || IsForgettableMark(copy));
        return needed.Length == SupersededCopies.Length ? this : new Record(Vector, Siblings, needed);

        bool IsForgettableMark(SupersededRetry copy) =>
            copy.IsRetryMark && expired.Covers(copy.Dot) && Siblings.All(sibling => sibling.WriteId.AsFirst() != copy.WriteId);
    }

    /// <summary>Merges two replicas' records of a key.</summary>
    public static Record Merge(Record left, Record right)
    {
        if (ReferenceEquals(left, right)) return left;
        List<SupersededRetry> superseded = [];
        var kept = new List<Sibling>(left.Siblings.Length + right.Siblings.Length);
        Keep(left, right, kept, superseded, isFirst: true);
        Keep(right, left, kept, superseded, isFirst: false);

        // Each record claims to supersede all versions of the other, which only a bug can cause. Keep both rather than lose both.
        if (kept.Count == 0) kept = [.. left.Siblings, .. right.Siblings];
        var copies = DeleteHorizons.WithoutReplaced(SortedCopies.Union(left.SupersededCopies, right.SupersededCopies));
        return new Record(left.Vector.Merge(right.Vector), Sorted([.. kept]), With(copies, superseded));
    }

    /// <summary>
    /// Applies a write: the new version supersedes exactly the versions that its writer had seen. A retry that has already been applied to
    /// this record leaves it unchanged.
    /// </summary>
    /// <param name="held">The record before the write; null if there is none.</param>
    /// <param name="past">The writes that the writer had seen.</param>
    /// <param name="written">The new version, with a new dot.</param>
    public static Record Write(Record? held, VersionVector past, Sibling written) =>
        held is not null && held.Knows(written) ? held : Supersede(held, past, ownDot: default, written);

    /// <summary>Adds a version, which supersedes those that its writer had seen and any earlier copies of the same write.</summary>
    /// <param name="held">The record before the write; null if there is none.</param>
    /// <param name="past">The writes that the writer had seen.</param>
    /// <param name="ownDot">One more write that the writer had seen (<see cref="CausalContext.OwnDot"/>), or the default.</param>
    /// <param name="written">The new version, with a new dot.</param>
    internal static Record Supersede(Record? held, VersionVector past, Dot ownDot, Sibling written)
    {
        var version = written with { Past = past };
        var vector = past.With(written.Dot);
        if (held is null) return Of(vector, [version], []);
        var own = held.Find(ownDot);
        var kept = new List<Sibling>(held.Siblings.Length + 1);
        List<SupersededRetry>? superseded = null;
        foreach (var sibling in held.Siblings)
        {
            if (!past.Covers(sibling.Dot) && !sibling.IsSameWriteAs(written) && own?.IsSameWriteAs(sibling) != true) kept.Add(sibling);
            else if (sibling.WriteId.IsRetry) (superseded ??= []).Add(AsSuperseded(sibling));
        }

        kept.Add(version);
        return new Record(vector.Merge(held.Vector), Sorted([.. kept]), With(held.SupersededCopies, superseded));
    }

    /// <summary>True if the write has already been applied here: a copy of it is among the siblings or was superseded.</summary>
    public bool Knows(Sibling written)
    {
        foreach (var sibling in Siblings)
        {
            if (sibling.IsSameWriteAs(written)) return true;
        }

        foreach (var copy in SupersededCopies)
        {
            // A sibling has already been compared by content.
            if (copy.WriteId == written.WriteId.AsFirst() && Find(copy.Dot) is null) return true;
        }

        return false;
    }

    /// <summary>
    /// The vector that readers get for one of the <see cref="Versions"/>: everything that this record has seen, except its other versions.
    /// If there is only one version, that is <see cref="Vector"/>.
    /// </summary>
    public VersionVector VectorOf(Sibling version)
    {
        if (Siblings.Length == 1) return Vector.IsWith(version.Past, version.Dot) ? Vector : version.Past.With(version.Dot);
        if (MergeableVersions.IsMergeable(version)) return Versions.Length == 1 ? Vector : version.Past.With(version.Dot);
        var seen = HiddenWrites;
        foreach (var sibling in Siblings)
        {
            if (sibling.IsSameWriteAs(version)) seen = seen.Merge(sibling.Past.With(sibling.Dot));
        }

        return seen;
    }

    /// <inheritdoc/>
    public bool Equals(Record? other) =>
        other is not null
        && Vector.Equals(other.Vector)
        && Siblings.AsSpan().SequenceEqual(other.Siblings.AsSpan())
        && SupersededCopies.AsSpan().SequenceEqual(other.SupersededCopies.AsSpan());

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Record);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Vector, Siblings.Length);

    /// <inheritdoc/>
    public override string ToString() => $"{Vector} {{{string.Join(' ', Siblings.Select(s => (s.IsTombstone ? "-" : "") + s.Dot))}}}";

    /// <summary>
    /// Keeps the siblings of one record that the other has not superseded, and collects the superseded ones that were retries. Siblings in
    /// both records are kept only when <paramref name="isFirst"/> is true.
    /// </summary>
    private static void Keep(Record from, Record other, List<Sibling> kept, List<SupersededRetry> superseded, bool isFirst)
    {
        foreach (var sibling in from.Siblings)
        {
            // The same dot is the same version. If one side has dropped its value, the version has expired, so keep that form.
            if (other.Find(sibling.Dot) is { } same)
            {
                if (isFirst) kept.Add(same.DroppedValueHash is null ? sibling : same);
            }
            else if (!other.Vector.Covers(sibling.Dot)) kept.Add(sibling);
            else if (sibling.WriteId.IsRetry) superseded.Add(AsSuperseded(sibling));
        }
    }

    /// <summary>Sorts by dot. Usually there is only one sibling, or the siblings are already sorted.</summary>
    private static ImmutableArray<Sibling> Sorted(Sibling[] siblings)
    {
        for (var i = 1; i < siblings.Length; i++)
        {
            if (siblings[i - 1].Dot >= siblings[i].Dot) return [.. siblings.OrderBy(sibling => sibling.Dot)];
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(siblings);
    }

    private static ImmutableArray<SupersededRetry> With(ImmutableArray<SupersededRetry> copies, List<SupersededRetry>? more) =>
        more is { Count: > 0 } ? SortedCopies.Union(copies, SortedCopies.Sorted([.. more])) : copies;

    private static SupersededRetry AsSuperseded(Sibling sibling) => new(sibling.Dot, sibling.WriteId.AsFirst());

    private Sibling? Find(Dot dot)
    {
        var low = 0;
        var high = Siblings.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (Siblings[middle].Dot == dot) return Siblings[middle];
            if (Siblings[middle].Dot < dot) low = middle + 1;
            else high = middle - 1;
        }

        return null;
    }
}
