using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace AkkaKv.Protocol;

/// <summary>An entry of a <see cref="VersionVector"/>: the writes 1 to <paramref name="Counter"/> of an actor have been seen.</summary>
/// <param name="Actor">The actor that counts the writes.</param>
/// <param name="Counter">The highest write seen, from 1.</param>
internal readonly record struct VectorEntry(VersionActor Actor, ulong Counter);

/// <summary>
/// The writes of a key that have been seen: the highest counter of each actor. Immutable; entries are sorted by actor.
/// </summary>
/// <remarks>
/// An entry covers only dots from its own replica and dot epoch, so a replica that has lost its latest writes cannot appear to have seen
/// them by reusing their counters. For the algebra of dotted vectors, see Almeida et al., "Scalable and Accurate Causality Tracking for
/// Eventually Consistent Stores", 2014.
/// </remarks>
internal sealed class VersionVector : IEquatable<VersionVector>
{
    private readonly ImmutableArray<VectorEntry> _entries;

    private VersionVector(ImmutableArray<VectorEntry> entries) => _entries = entries;

    /// <summary>The vector without any write.</summary>
    public static VersionVector Empty { get; } = new([]);

    /// <summary>The entries, in ascending order of their actors.</summary>
    public ImmutableArray<VectorEntry> Entries => _entries;

    /// <summary>True if no write has been seen.</summary>
    public bool IsEmpty => _entries.IsEmpty;

    /// <summary>
    /// Builds a vector from entries in any order. If an actor has several entries, the highest counts; counters of 0 are dropped.
    /// </summary>
    public static VersionVector Of(params IEnumerable<VectorEntry> entries)
    {
        var highest = new SortedDictionary<VersionActor, ulong>();
        foreach (var entry in entries)
        {
            if (entry.Counter > highest.GetValueOrDefault(entry.Actor))
                highest[entry.Actor] = entry.Counter;
        }

        return highest.Count == 0 ? Empty : new VersionVector([.. highest.Select(pair => new VectorEntry(pair.Key, pair.Value))]);
    }

    /// <summary>
    /// Like <see cref="Of"/>, but takes ownership of the array, and does not copy it if it is sorted and has no counters of 0.
    /// </summary>
    internal static VersionVector OfOwned(VectorEntry[] entries)
    {
        var length = 0;
        for (var i = 0; i < entries.Length; i++)
        {
            if (i > 0 && entries[i - 1].Actor >= entries[i].Actor) return Of(entries);
            if (entries[i].Counter != 0) length++;
        }

        if (length == 0) return Empty;
        return new VersionVector(ImmutableCollectionsMarshal.AsImmutableArray(
            length == entries.Length ? entries : Array.FindAll(entries, entry => entry.Counter != 0)));
    }

    /// <summary>The highest counter seen of an actor; 0 if none.</summary>
    public ulong CounterOf(VersionActor actor)
    {
        var at = IndexOf(actor);
        return at >= 0 ? _entries[at].Counter : 0;
    }

    /// <summary>
    /// The index of an actor's entry in <see cref="Entries"/>; if there is none, the complement of the index where it would be inserted,
    /// which is negative.
    /// </summary>
    public int IndexOf(VersionActor actor)
    {
        int low = 0, high = _entries.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            var order = _entries[middle].Actor.CompareTo(actor);
            if (order == 0) return middle;
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return ~low;
    }

    /// <summary>True if the write with this dot has been seen.</summary>
    public bool Covers(Dot dot) => dot.Counter <= CounterOf(dot.Actor);

    /// <summary>True if this vector covers everything that <paramref name="other"/> covers. This is a partial order.</summary>
    public bool Descends(VersionVector other)
    {
        foreach (var entry in other._entries)
        {
            if (CounterOf(entry.Actor) < entry.Counter) return false;
        }

        return true;
    }

    /// <summary>The smallest vector that covers both.</summary>
    public VersionVector Merge(VersionVector other)
    {
        if (Descends(other)) return this;
        if (other.Descends(this)) return other;
        var merged = new List<VectorEntry>(_entries.Length + other._entries.Length);
        int mine = 0, theirs = 0;
        while (mine < _entries.Length && theirs < other._entries.Length)
        {
            var (left, right) = (_entries[mine], other._entries[theirs]);
            var order = left.Actor.CompareTo(right.Actor);
            merged.Add(order < 0 || (order == 0 && left.Counter > right.Counter) ? left : right);
            if (order <= 0) mine++;
            if (order >= 0) theirs++;
        }

        merged.AddRange(_entries.AsSpan()[mine..]);
        merged.AddRange(other._entries.AsSpan()[theirs..]);
        return new VersionVector([.. merged]);
    }

    /// <summary>This vector with one more write.</summary>
    public VersionVector With(Dot dot)
    {
        var at = IndexOf(dot.Actor);
        var entry = new VectorEntry(dot.Actor, dot.Counter);
        if (at >= 0) return _entries[at].Counter >= dot.Counter ? this : new VersionVector(_entries.SetItem(at, entry));
        return dot.Counter == 0 ? this : new VersionVector(_entries.Insert(~at, entry));
    }

    /// <summary>True if this vector equals <c>past.With(dot)</c>. Does not allocate.</summary>
    internal bool IsWith(VersionVector past, Dot dot)
    {
        var before = past.CounterOf(dot.Actor);
        if (CounterOf(dot.Actor) != Math.Max(before, dot.Counter)) return false;
        var others = 0;
        foreach (var entry in _entries)
        {
            if (entry.Actor == dot.Actor) continue;
            if (past.CounterOf(entry.Actor) != entry.Counter) return false;
            others++;
        }

        return past._entries.Length == others + (before > 0 ? 1 : 0);
    }

    /// <summary>This vector without the entries of some actors.</summary>
    public VersionVector Without(IReadOnlySet<VersionActor> actors)
    {
        var kept = _entries.RemoveAll(entry => actors.Contains(entry.Actor));
        return kept.Length == _entries.Length ? this : kept.IsEmpty ? Empty : new VersionVector(kept);
    }

    /// <inheritdoc/>
    public bool Equals(VersionVector? other) => other is not null && _entries.AsSpan().SequenceEqual(other._entries.AsSpan());

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as VersionVector);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        foreach (var entry in _entries) hash.Add(entry);
        return hash.ToHashCode();
    }

    /// <summary>The vector as text, for example <c>[Sx,2],[Sy,1]</c>, with replica IDs as names.</summary>
    public override string ToString() => ToString(id => id.ToString());

    /// <summary>
    /// The vector as text, for example <c>[Sx,2],[Sy,1]</c>. Dot epochs after a replica's first are printed too, because they matter in
    /// comparisons: <c>[Sx.3,2]</c>.
    /// </summary>
    /// <param name="nameOf">Returns a replica's name, which must be unique among all current and former replicas.</param>
    public string ToString(Func<ReplicaId, string> nameOf) => Print(_entries.AsSpan(), nameOf);

    /// <summary>Formats entries given in any order.</summary>
    internal static string Print(ReadOnlySpan<VectorEntry> entries, Func<ReplicaId, string> nameOf)
    {
        // Use the stack, because every client response contains a formatted vector.
        var text = new DefaultInterpolatedStringHandler(0, 0, CultureInfo.InvariantCulture, stackalloc char[256]);
        for (var i = 0; i < entries.Length; i++)
        {
            text.AppendLiteral(i == 0 ? "[" : ",[");
            text.AppendLiteral(nameOf(entries[i].Actor.Replica));
            if (entries[i].Actor.Epoch != 1)
            {
                text.AppendLiteral(".");
                text.AppendFormatted(entries[i].Actor.Epoch);
            }

            text.AppendLiteral(",");
            text.AppendFormatted(entries[i].Counter);
            text.AppendLiteral("]");
        }

        return text.ToStringAndClear();
    }
}
