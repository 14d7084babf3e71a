namespace AkkaKv.Benchmarks;

/// <summary>Measures the time to recover from overload.</summary>
internal static class Recovery
{
    /// <summary>A single good second may be a coincidence.</summary>
    public const int SecondsInARow = 3;

    /// <summary>Returns the recovery time in seconds.</summary>
    /// <param name="p99s">The p99 of each second after the overload, in milliseconds; infinite if too few requests succeeded.</param>
    /// <param name="limit">The highest p99 that counts as normal.</param>
    /// <returns>The number of seconds before the first <see cref="SecondsInARow"/> consecutive normal seconds, or null if there are none
    /// yet.</returns>
    public static int? SecondsUntilNormal(IReadOnlyList<double> p99s, double limit)
    {
        var inARow = 0;
        for (var second = 0; second < p99s.Count; second++)
        {
            inARow = p99s[second] <= limit ? inARow + 1 : 0;
            if (inARow == SecondsInARow)
                return second + 1 - SecondsInARow;
        }

        return null;
    }
}
