namespace AkkaKv.Protocol;

/// <summary>One write of a set's member or a map's field.</summary>
/// <param name="Name">The member or the field's name, in UTF-8.</param>
/// <param name="Dot">The write.</param>
/// <param name="Timestamp">Orders concurrent writes of a field; unused in sets.</param>
/// <param name="Value">The field's JSON; empty in sets.</param>
internal readonly record struct Element(ReadOnlyMemory<byte> Name, Dot Dot, HybridTimestamp Timestamp, ReadOnlyMemory<byte> Value)
{
    /// <summary>For an <see cref="Undecoded"/> run, its number of elements; otherwise 0.</summary>
    public int UndecodedCount { get; private init; }

    /// <summary>Stands for consecutive elements that an update does not touch. Its value is their encoding.</summary>
    public static Element Undecoded(ReadOnlyMemory<byte> firstName, ReadOnlyMemory<byte> bytes, int count) =>
        new(firstName, default, default, bytes) { UndecodedCount = count };

    /// <summary>Orders by name, then by dot.</summary>
    public static int Order(Element left, Element right)
    {
        var byName = left.Name.Span.SequenceCompareTo(right.Name.Span);
        return byName != 0 ? byName : left.Dot.CompareTo(right.Dot);
    }

    /// <summary>The write that readers see, among the concurrent ones of a name.</summary>
    public static Element Winner(ReadOnlySpan<Element> concurrent)
    {
        var winner = concurrent[0];
        foreach (var element in concurrent[1..])
        {
            if (element.Timestamp >= winner.Timestamp) winner = element;
        }

        return winner;
    }

    /// <summary>The index of the first of some sorted elements whose name is not below the given one.</summary>
    public static int FirstFrom(ReadOnlySpan<Element> elements, ReadOnlySpan<byte> name)
    {
        var low = 0;
        var high = elements.Length;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (elements[middle].Name.Span.SequenceCompareTo(name) < 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <summary>Those of some sorted elements that have this name.</summary>
    public static ReadOnlySpan<Element> Named(ReadOnlySpan<Element> elements, ReadOnlySpan<byte> name) =>
        Leading(elements[FirstFrom(elements, name)..], name);

    /// <summary>The leading elements that have this name.</summary>
    public static ReadOnlySpan<Element> Leading(ReadOnlySpan<Element> elements, ReadOnlySpan<byte> name)
    {
        var count = 0;
        while (count < elements.Length && elements[count].Name.Span.SequenceEqual(name)) count++;
        return elements[..count];
    }
}
