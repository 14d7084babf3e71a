using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The entries that one record has in one field index, in ascending order. Reusable, and not thread-safe.</summary>
/// <remarks>
/// <b>Invariant.</b> If the merge of some replicas' records has a term, one of those records has its entry, or the entry of
/// <see cref="TermKind.Unknown"/>. A record therefore has the terms of everything that a merge could reveal: all siblings, the losers
/// among concurrent puts of a map's field, expired generations, and a transaction's provisional write.
/// </remarks>
internal sealed class FieldEntries
{
    /// <summary>With long keys or terms, this limit is reached before <see cref="FieldIndex.MaximumTerms"/>.</summary>
    public const int LimitBytes = 128 * 1024;

    private static readonly byte[] UnknownTerm = [(byte)TermKind.Unknown];

    private readonly List<byte[]> _found = [];
    private readonly List<(byte[] Term, KeyLifetime Lifetime)> _terms = [];
    private readonly List<KeyChange> _entries = [];

    /// <summary>Returns the entries of a record, which may be empty for none. The next call reuses the list.</summary>
    public List<KeyChange> Of(FieldIndex index, ReadOnlySpan<byte> key, ReadOnlySpan<byte> record)
    {
        _terms.Clear();
        _entries.Clear();
        if (record.IsEmpty || !index.Covers(key)) return _entries;
        var isOfExpiry = ExpiryIndex.HasId(index.Id);
        if (isOfExpiry) ReadExpiries(record);
        else ReadTerms(index.Path, record);
        if (_terms.Count > 1) SortTerms();
        if (!isOfExpiry && IsTooLarge(key.Length))
        {
            var longest = _terms.Select(term => term.Lifetime).Aggregate(KeyLifetime.Longer);
            _terms.Clear();
            _terms.Add((UnknownTerm, longest));
        }

        foreach (var (term, lifetime) in _terms) _entries.Add(new KeyChange(IndexEntry.Of(term, key), lifetime) { Index = index.Id });
        return _entries;
    }

    /// <summary>The limit on siblings bounds these terms.</summary>
    private void ReadExpiries(ReadOnlySpan<byte> record)
    {
        ExpiryTerms.Add(record, _found);
        foreach (var term in _found) _terms.Add((term, KeyLifetime.Forever));
        _found.Clear();
    }

    private void ReadTerms(FieldPath path, ReadOnlySpan<byte> record)
    {
        var vector = default(PlainRecord.EntryBuffer);
        if (PlainRecord.TryRead(record, vector, out var plain) && !MergeableTypes.IsContentType(plain.ContentType))
        {
            AddValue(path, plain.Value, KeyLifetime.Of(plain));
            return;
        }

        try
        {
            AddRecord(path, record.ToArray());
        }
        catch (InvalidDataException)
        {
            // Queries must read a malformed record to report its error.
            _terms.Add((UnknownTerm, KeyLifetime.Forever));
        }
    }

    private void AddRecord(FieldPath path, byte[] record)
    {
        var outline = RecordOutline.Of(record);
        foreach (var sibling in RecordCodec.Decode(record).Siblings)
        {
            var lifetime = KeyLifetime.Until(sibling.ExpiresAtUnixMilliseconds ?? long.MaxValue);
            if (outline.HasTransactionState) lifetime = KeyLifetime.Forever;
            if (MergeableVersions.IsMergeable(sibling)) AddMergeable(path, sibling, lifetime);
            else if (!sibling.IsTombstone) AddValue(path, sibling.Value.Span, lifetime);
        }

        if (outline.HasTransactionState && RegisterCodec.Decode(record).Register.Intent?.Value is { } staged)
            AddValue(path, staged.Bytes.Span, KeyLifetime.Forever);
    }

    private void AddMergeable(FieldPath path, Sibling sibling, KeyLifetime lifetime)
    {
        var type = MergeableTypes.Of(sibling.ContentType)!.Value;

        // A concurrent update on another replica can extend the life of these elements.
        var extended = lifetime.Expires ? KeyLifetime.Extensible : lifetime;
        if (!MergeableTypes.IsState(sibling.Value.Span, sibling.ContentType))
        {
            AddValue(path, sibling.Value.Span, extended);
            return;
        }

        // Only maps have properties.
        if (path.Names.IsEmpty == (type == MergeableType.Map)) return;
        if (type == MergeableType.Counter)
        {
            // The replicas may each lack a different addition, so that none of them has the sum.
            _terms.Add((UnknownTerm, lifetime));
        }
        else if (StateCodec.TryDecode(type, sibling.Value) is { } state)
        {
            var generations = state.Expired.Select(generation => state with { Elements = generation.Elements }).Append(state);
            foreach (var part in generations.SelectMany(generation => PartsOf(generation, path.Names)))
                AddValue(path, MergeableJson.Render(part), extended);
        }
    }

    /// <summary>A set as a whole, or one map for each concurrent put of the path's first field.</summary>
    private static IEnumerable<MergeableState> PartsOf(MergeableState state, ImmutableArray<byte[]> names) => names.IsEmpty
        ? [state]
        : state.Elements.Where(field => field.Name.Span.SequenceEqual(names[0])).Select(field => state with { Elements = [field] });

    private void AddValue(FieldPath path, ReadOnlySpan<byte> value, KeyLifetime lifetime)
    {
        FieldReader.AddLikelyTerms(path, value, _found);
        foreach (var term in _found)
            _terms.Add((term.Length > IndexEntry.MaximumTermBytes ? term[..IndexEntry.MaximumTermBytes] : term, lifetime));
        _found.Clear();
    }

    /// <summary>Sorts the terms, and keeps the longest lifetime of each.</summary>
    private void SortTerms()
    {
        _terms.Sort(static (left, right) => KeyBounds.Compare(left.Term, right.Term));
        var last = 0;
        for (var next = 1; next < _terms.Count; next++)
        {
            var (term, lifetime) = _terms[next];
            if (KeyBounds.Compare(term, _terms[last].Term) == 0) lifetime = KeyLifetime.Longer(lifetime, _terms[last].Lifetime);
            else last++;
            _terms[last] = (term, lifetime);
        }

        _terms.RemoveRange(last + 1, _terms.Count - last - 1);
    }

    private bool IsTooLarge(int keyBytes)
    {
        if (_terms.Count > FieldIndex.MaximumTerms) return true;
        var bytes = 0;
        foreach (var (term, _) in _terms) bytes += term.Length + 1 + keyBytes;
        return bytes > LimitBytes;
    }
}
