namespace AkkaKv.Protocol;

/// <summary>A counter, set or map in one sibling of an ordinary record, with what a merge needs to know about it. Immutable.</summary>
/// <remarks>
/// <para>Sets and maps are observed-remove sets without tombstones (Bieniusa et al., "An optimized conflict-free replicated set", 2012).
/// The state has no version vector of its own: elements carry the dots of the record, and the sibling's <see cref="Sibling.Past"/> tells
/// what the state has seen. An element that a sibling has seen but does not hold was removed. A tombstone or a plain put thus removes
/// exactly what its writer saw, without knowing about these types.</para>
/// <para>A counter is the sum of one <see cref="CounterShare"/> per actor, and of an element with the number that a put has stored.</para>
/// </remarks>
internal sealed record MergeableState(MergeableType Type)
{
    /// <summary>In <see cref="Element.Order"/>. A name occurs once for each concurrent write of it.</summary>
    public Element[] Elements { get; init; } = [];

    /// <summary>In the order of their actors.</summary>
    public CounterShare[] Shares { get; init; } = [];

    /// <summary>When the current <see cref="Generation"/> began, in Unix milliseconds. It is stored only with an expiry.</summary>
    public long? LiveSince { get; init; }

    /// <summary>The earlier generations that a merge may still need, oldest first.</summary>
    public Generation[] Expired { get; init; } = [];

    public Lineage Lineage { get; init; } = Lineage.Empty;

    public RecentWrites Writes { get; init; } = RecentWrites.Empty;

    public PendingRemoval[] PendingRemovals { get; init; } = [];

    /// <summary>A counter's value. Concurrent additions can take it beyond 64 bits.</summary>
    public Int128 Number
    {
        get
        {
            Int128 sum = 0;
            if (Elements.Length > 0 && MergeableJson.TryParseNumber(Element.Winner(Elements).Value.Span, out var stored)) sum = stored;
            foreach (var share in Shares) sum += share.Total;
            return sum;
        }
    }

    /// <summary>Removes, from all generations, the elements that have one of the names and that the remover has seen.</summary>
    public MergeableState Remove(ReadOnlyMemory<byte>[] names, Func<Element, bool> isSeen) => this with
    {
        Elements = ElementEdits.Remove(Elements, names, isSeen),
        Expired = Array.ConvertAll(Expired, old => old with { Elements = ElementEdits.Remove(old.Elements, names, isSeen) }),
    };
}

/// <summary>A removal whose context covers additions that had not arrived when it was applied.</summary>
/// <param name="Dot">The write that made the removal.</param>
/// <param name="AppliedAt">Unix time in seconds.</param>
/// <param name="Context">What its writer saw.</param>
/// <param name="Names">The members or fields, in UTF-8.</param>
internal sealed record PendingRemoval(Dot Dot, long AppliedAt, VersionVector Context, ReadOnlyMemory<byte>[] Names);
