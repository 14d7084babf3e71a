namespace AkkaKv.Protocol;

/// <summary>The contents of a counter, set or map during a period in which it did not expire. Immutable.</summary>
/// <remarks>
/// A replica cannot tell whether a value has expired everywhere, because another one may have extended its TTL. An update of an expired
/// value therefore begins a new generation, and keeps the previous one for <see cref="GenerationMerge"/>. Readers see only the last.
/// </remarks>
/// <param name="Since">When the period began, in Unix milliseconds.</param>
/// <param name="Until">When it ends, which is later; <see cref="Forever"/> if the value has no expiry.</param>
/// <param name="Elements">In <see cref="Element.Order"/>.</param>
/// <param name="Shares">In the order of their actors.</param>
internal sealed record Generation(long Since, long Until, Element[] Elements, CounterShare[] Shares)
{
    public const long Forever = long.MaxValue;

    /// <summary>The most expired generations that a state keeps.</summary>
    public const int Limit = 16;

    /// <summary>True if it was replaced during an outage, so that an unreachable replica may still hold it.</summary>
    public bool EndedInOutage { get; init; }

    private long Bytes => Elements.Sum(element => (long)element.Name.Length + element.Value.Length);

    /// <summary>The generation that a version shows. Unless its state records when that began, the version's own write counts.</summary>
    public static Generation CurrentOf(Sibling version, MergeableState state)
    {
        var until = version.ExpiresAtUnixMilliseconds ?? Forever;
        var previousEnd = state.Expired is [.., var previous] ? previous.Until : 0;
        var since = Math.Max(state.LiveSince ?? version.Timestamp.UnixMilliseconds, previousEnd);
        return new Generation(Math.Min(since, until - 1), until, state.Elements, state.Shares);
    }

    /// <summary>The contents that a value would have if it had not expired between two of its generations.</summary>
    public static Generation Join(Generation earlier, Generation later)
    {
        Element[] elements = [.. earlier.Elements, .. later.Elements];
        Array.Sort(elements, Element.Order);
        var shares = earlier.Shares.Concat(later.Shares)
            .GroupBy(share => share.Actor, (_, same) => same.OrderBy(share => share.First).Aggregate(CounterShare.Join))
            .OrderBy(share => share.Actor);
        return new Generation(earlier.Since, later.Until, elements, [.. shares]);
    }

    /// <summary>Evicts expired generations. The first one that ended in an outage is the likeliest to be needed, so it goes last.</summary>
    /// <param name="expired">Oldest first.</param>
    /// <param name="limitBytes">The limit on the size of all their names and values.</param>
    public static Generation[] WithinLimits(Generation[] expired, int limitBytes)
    {
        if (expired.Length == 0) return expired;
        List<Generation> kept = [.. expired];
        var bytes = kept.Sum(generation => generation.Bytes);
        while (kept.Count > Limit || (kept.Count > 1 && bytes > limitBytes))
        {
            var index = kept.FindIndex(generation => !generation.EndedInOutage);
            if (index < 0) index = kept.Count - 1;
            bytes -= kept[index].Bytes;
            kept.RemoveAt(index);
        }

        return [.. kept];
    }
}
