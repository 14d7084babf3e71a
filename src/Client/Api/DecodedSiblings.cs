using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>A key's values as an application's type. Every typed read resolves them here, and none chooses among different ones.</summary>
internal sealed class DecodedSiblings<T>
{
    private readonly ReadOnlyMemory<byte> _key;
    private readonly ReadOnlyMemory<byte> _context;

    /// <exception cref="AkkaKvException">A value is not a valid <typeparamref name="T"/>.</exception>
    public DecodedSiblings(ReadOnlyMemory<byte> key, Found found, AkkaKvSerializer serializer)
    {
        _key = key;
        _context = found.Context;
        Versions = SiblingOrder.Values(found);
        Values = new T[Versions.Length];
        for (var index = 0; index < Values.Length; index++)
            Values[index] = ValueCodec.Decode<T>(serializer, key, Versions[index].Value, Versions[index].ContentType);
    }

    /// <summary>The stored forms of <see cref="Values"/>.</summary>
    public VersionedValue[] Versions { get; }

    /// <summary>The values, the oldest first.</summary>
    public T[] Values { get; }

    /// <summary>Returns the merged value, or the only distinct one.</summary>
    /// <exception cref="AkkaKvSiblingsException">The values differ, and do not implement <see cref="IMergeable{T}"/>.</exception>
    public T Resolve()
    {
        if (Values is [var only]) return only;
        var present = Array.FindAll(Values, value => value is not null);
        if (present.Length > 0 && Array.TrueForAll(present, value => value is IMergeable<T>))
            return present.Aggregate((older, newer) => ((IMergeable<T>)older!).Merge(newer));
        if (Array.TrueForAll(Versions, HasLatestValue)) return Values[^1];
        throw Conflict(
            $"and {typeof(T)} cannot merge them. Pass a merge function to UpdateAsync, implement IMergeable<T>, or read the Siblings "
            + "of GetEntryAsync and put their merged value with its Context. To always get the latest value, give the prefix the "
            + "last-write-wins rule.");
    }

    /// <summary>The exception that hands the values to the application.</summary>
    /// <param name="advice">Continues the sentence that reports the siblings.</param>
    public AkkaKvSiblingsException Conflict(string advice) => new(
        new BadRequest($"The key has {Values.Length} concurrent values (siblings), {advice}"),
        KeyText.Of(_key),
        [.. Values.Cast<object?>()],
        _context);

    /// <summary>Compares the stored forms, because the type may lack the member in which they differ.</summary>
    private bool HasLatestValue(VersionedValue version)
    {
        var latest = Versions[^1].Value;
        if (version.Value.Span.SequenceEqual(latest.Span)) return true;
        return !ValueCodec.IsRaw<T>() && JsonTree.TryParse(latest)?.IsEquivalentTo(JsonTree.TryParse(version.Value)) == true;
    }
}
