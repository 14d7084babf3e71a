namespace AkkaKv.Storage;

/// <summary>Finds the drops that hide a row by binary search, because a node has one for each partition that it has given up.</summary>
internal sealed class RangeDropIndex
{
    /// <summary>Ordered by their lower bounds.</summary>
    private readonly RangeDrop[] _drops;

    /// <summary>For each drop, the prefix of its lower bound, and the highest prefix that it or an earlier drop covers.</summary>
    private readonly (ulong First, ulong Reach)[] _prefixes;

    public RangeDropIndex(IEnumerable<RangeDrop> drops)
    {
        _drops = [.. drops.OrderBy(drop => drop.From, KeyOrder.Instance)];
        _prefixes = new (ulong, ulong)[_drops.Length];
        var reach = 0UL;
        foreach (var (index, drop) in _drops.Index())
        {
            reach = Math.Max(reach, drop.Until.IsEmpty ? ulong.MaxValue : KeyOrder.PrefixOf(drop.Until.Span));
            _prefixes[index] = (KeyOrder.PrefixOf(drop.From.Span), reach);
        }
    }

    public bool Hides(ReadOnlySpan<byte> key, ulong sequence)
    {
        var prefix = KeyOrder.PrefixOf(key);
        var (low, high) = (0, _prefixes.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_prefixes[middle].First <= prefix)
                low = middle + 1;
            else
                high = middle;
        }

        for (var index = low - 1; index >= 0 && _prefixes[index].Reach >= prefix; index--)
        {
            if (_drops[index].Hides(key, sequence))
                return true;
        }

        return false;
    }
}
