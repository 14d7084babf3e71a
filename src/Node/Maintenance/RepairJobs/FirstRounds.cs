namespace AkkaKv.Node;

/// <summary>
/// Spreads the first repair rounds of all partitions evenly over the round interval, so that a new or upgraded cluster does not scan all of
/// its data at once. Each later round follows the previous one by the interval, which keeps them spread.
/// </summary>
/// <remarks>The times derive from the wall clock, so they are the same on all nodes and survive restarts without being stored.</remarks>
internal static class FirstRounds
{
    /// <summary>True if the partition's turn lies after <paramref name="since"/>, and no later than <paramref name="now"/>.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="partitions">The number of partitions.</param>
    /// <param name="interval">Milliseconds between rounds.</param>
    /// <param name="since">Unix milliseconds.</param>
    /// <param name="now">Unix milliseconds.</param>
    public static bool IsDue(int partition, int partitions, long interval, long since, long now)
    {
        var offset = interval * partition / partitions;
        return (now + interval - offset) / interval > (since + interval - offset) / interval;
    }
}
