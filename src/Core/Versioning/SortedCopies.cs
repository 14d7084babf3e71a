using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Operations on sorted <see cref="Record.SupersededCopies"/>. A busy key can have hundreds, so they are linear.</summary>
internal static class SortedCopies
{
    /// <summary>Sorts by dot, and removes duplicates. A horizon precedes the retry with the same dot.</summary>
    public static ImmutableArray<SupersededRetry> Sorted(ReadOnlySpan<SupersededRetry> copies)
    {
        for (var i = 1; i < copies.Length; i++)
        {
            if (Order(copies[i - 1], copies[i]) < 0) continue;
            return [.. copies.ToArray().Distinct().Order(Comparer<SupersededRetry>.Create(Order))];
        }

        return [.. copies];
    }

    public static ImmutableArray<SupersededRetry> Union(ImmutableArray<SupersededRetry> left, ImmutableArray<SupersededRetry> right)
    {
        if (Includes(left, right)) return left;
        if (Includes(right, left)) return right;
        var union = ImmutableArray.CreateBuilder<SupersededRetry>(left.Length + right.Length);
        var next = 0;
        foreach (var copy in left)
        {
            for (; next < right.Length && Order(right[next], copy) <= 0; next++)
            {
                if (right[next] != copy) union.Add(right[next]);
            }

            union.Add(copy);
        }

        union.AddRange(right.AsSpan()[next..]);
        return union.DrainToImmutable();
    }

    /// <summary>The entries of <paramref name="copies"/> that <paramref name="others"/> lacks.</summary>
    public static IEnumerable<SupersededRetry> Except(ImmutableArray<SupersededRetry> copies, ImmutableArray<SupersededRetry> others)
    {
        var next = 0;
        foreach (var copy in copies)
        {
            while (next < others.Length && Order(others[next], copy) < 0) next++;
            if (next == others.Length || others[next] != copy) yield return copy;
        }
    }

    private static bool Includes(ImmutableArray<SupersededRetry> all, ImmutableArray<SupersededRetry> part) =>
        part.IsEmpty || (part.Length <= all.Length && !Except(part, all).Any());

    private static int Order(SupersededRetry left, SupersededRetry right)
    {
        var byDot = left.Dot.CompareTo(right.Dot);
        if (byDot != 0 || left.WriteId == right.WriteId) return byDot;
        return (!left.IsDeleteHorizon, left.WriteId.Number, left.WriteId.Source, left.WriteId.IsRetry)
            .CompareTo((!right.IsDeleteHorizon, right.WriteId.Number, right.WriteId.Source, right.WriteId.IsRetry));
    }
}
