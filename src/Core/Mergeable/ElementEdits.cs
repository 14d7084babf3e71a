using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Applies the removals, additions and puts of an update to sorted elements.</summary>
internal static class ElementEdits
{
    /// <summary>The names that an update removes, in UTF-8 and in order.</summary>
    public static ReadOnlyMemory<byte>[] RemovedNames(MergeableUpdate update)
    {
        var names = new ReadOnlyMemory<byte>[update.Removals.Length];
        for (var i = 0; i < names.Length; i++) names[i] = Encoding.UTF8.GetBytes(update.Removals[i]);
        Array.Sort(names, static (left, right) => left.Span.SequenceCompareTo(right.Span));
        return names;
    }

    /// <summary>The names that an update and its followers remove, add or put, in UTF-8 and in order.</summary>
    public static List<byte[]> TouchedNames(MergeableUpdate update)
    {
        List<byte[]> names = [];
        foreach (var one in update.Followers.Add(update))
        {
            var written = (one as UpdateSet)?.Add ?? ((UpdateMap)one).Put.Select(put => put.Name);
            foreach (var name in written.Concat(one.Removals)) names.Add(Encoding.UTF8.GetBytes(name));
        }

        names.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
        return names;
    }

    /// <summary>The elements that an update adds or puts, in order.</summary>
    public static Element[] Written(MergeableUpdate update, Dot dot, HybridTimestamp timestamp) => LastOfEachName(update switch
    {
        UpdateSet set => [.. set.Add.Select(member => new Element(Encoding.UTF8.GetBytes(member), dot, default, default))],
        UpdateMap map => [.. map.Put.Select(put => new Element(Encoding.UTF8.GetBytes(put.Name), dot, timestamp, Trim(put.Json)))],
        _ => [],
    });

    /// <summary>Sorts the elements of one write. Of several with the same name, the last one stays.</summary>
    public static Element[] LastOfEachName(List<Element> elements)
    {
        if (IsStrictlyAscending(elements)) return [.. elements];
        List<Element> distinct = [];

        // Unlike List.Sort, this sort is stable.
        foreach (var element in elements.Order(Comparer<Element>.Create(Element.Order)))
        {
            if (distinct.Count > 0 && Element.Order(distinct[^1], element) == 0) distinct[^1] = element;
            else distinct.Add(element);
        }

        return [.. distinct];
    }

    /// <summary>Removes the elements that have one of the names and that the remover has seen.</summary>
    public static Element[] Remove(Element[] elements, ReadOnlyMemory<byte>[] names, Func<Element, bool> isSeen)
    {
        SortedSet<int> removed = [];
        foreach (var name in names)
        {
            var first = Element.FirstFrom(elements, name.Span);
            var count = Element.Leading(elements.AsSpan(first), name.Span).Length;
            for (var i = first; i < first + count; i++)
            {
                if (isSeen(elements[i])) removed.Add(i);
            }
        }

        if (removed.Count == 0) return elements;
        var kept = new Element[elements.Length - removed.Count];
        var source = 0;
        var target = 0;
        foreach (var index in removed)
        {
            elements.AsSpan(source..index).CopyTo(kept.AsSpan(target));
            target += index - source;
            source = index + 1;
        }

        elements.AsSpan(source).CopyTo(kept.AsSpan(target));
        return kept;
    }

    /// <summary>Inserts sorted elements, each of which replaces all others of its name.</summary>
    public static Element[] Put(Element[] elements, Element[] written)
    {
        if (written.Length == 0) return elements;
        var replaced = 0;
        foreach (var element in written) replaced += Element.Named(elements, element.Name.Span).Length;

        var result = new Element[elements.Length - replaced + written.Length];
        ReadOnlySpan<Element> rest = elements;
        var target = 0;
        foreach (var element in written)
        {
            var before = Element.FirstFrom(rest, element.Name.Span);
            rest[..before].CopyTo(result.AsSpan(target));
            result[target + before] = element;
            target += before + 1;
            rest = rest[(before + Element.Leading(rest[before..], element.Name.Span).Length)..];
        }

        rest.CopyTo(result.AsSpan(target));
        return result;
    }

    private static bool IsStrictlyAscending(List<Element> elements)
    {
        for (var i = 1; i < elements.Count; i++)
        {
            if (Element.Order(elements[i - 1], elements[i]) >= 0) return false;
        }

        return true;
    }

    private static ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> json) => json.Trim(" \t\r\n"u8);
}
