using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Derives the changes to the field indexes from the changes to records. Not thread-safe.</summary>
internal sealed class FieldChanges
{
    private readonly FieldEntries _before = new();
    private readonly FieldEntries _after = new();

    public ImmutableArray<FieldIndex> Indexes { get; set; } = [];

    /// <summary>True if some index covers the key, so that a write needs the record that it replaces.</summary>
    public bool Covers(ReadOnlySpan<byte> key)
    {
        foreach (var index in Indexes)
        {
            if (index.Covers(key)) return true;
        }

        return false;
    }

    /// <summary>Appends the entries that appear, disappear or get another lifetime. An empty record stands for none.</summary>
    public void Add(KeyChanges changes, ReadOnlySpan<byte> key, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        foreach (var index in Indexes)
        {
            if (index.Covers(key)) AddDifference(changes, _before.Of(index, key, before), _after.Of(index, key, after));
        }
    }

    private static void AddDifference(KeyChanges changes, List<KeyChange> before, List<KeyChange> after)
    {
        var next = 0;
        foreach (var old in before)
        {
            while (next < after.Count && KeyBounds.Compare(after[next].Key, old.Key) < 0) changes.Add(after[next++]);
            if (next == after.Count || KeyBounds.Compare(after[next].Key, old.Key) > 0)
            {
                changes.Add(old with { Lifetime = KeyLifetime.None });
                continue;
            }

            if (after[next].Lifetime != old.Lifetime) changes.Add(after[next]);
            next++;
        }

        while (next < after.Count) changes.Add(after[next++]);
    }
}
