using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Derives the changes to the field indexes from the changes to records. Not thread-safe.</summary>
internal sealed class FieldChanges
{
    private readonly FieldEntries _before = new();
    private readonly FieldEntries _after = new();

    public ImmutableArray<FieldIndex> Indexes { get; set; } = [];

    /// <summary>True if a field of the key is indexed, so that a write needs the record that it replaces.</summary>
    public bool NeedsRecord(ReadOnlySpan<byte> key)
    {
        foreach (var index in Indexes)
        {
            if (!ExpiryIndex.HasId(index.Id) && index.Covers(key)) return true;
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

    /// <summary>Appends the changes to the expiry indexes when one plain record replaces another.</summary>
    public void AddPlain(KeyChanges changes, ReadOnlySpan<byte> key, KeyLifetime before, KeyLifetime after)
    {
        if (before == after) return;
        foreach (var index in Indexes)
        {
            if (!ExpiryIndex.HasId(index.Id) || !index.Covers(key)) continue;
            if (before.Expires) changes.Add(IndexEntry.Of(ExpiryTerms.Of(before), key), KeyLifetime.None, index.Id);
            if (after.Expires) changes.Add(IndexEntry.Of(ExpiryTerms.Of(after), key), KeyLifetime.Forever, index.Id);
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
