namespace AkkaKv.Cli;

/// <summary>Chooses the key index for the next request.</summary>
internal sealed class KeyChooser
{
    /// <summary>YCSB's Zipf exponent. With a million keys, about one request in fifteen is for the hottest key.</summary>
    private const double Skew = 0.99;

    private readonly int _keys;

    /// <summary>The cumulative distribution over the keys, or null if it is uniform.</summary>
    private readonly double[]? _cumulative;

    public KeyChooser(int keys, bool hasHotKeys)
    {
        _keys = keys;
        if (!hasHotKeys) return;
        _cumulative = new double[keys];
        var sum = 0.0;
        for (var key = 0; key < keys; key++) _cumulative[key] = sum += Math.Pow(key + 1, -Skew);
        for (var key = 0; key < keys; key++) _cumulative[key] /= sum;
    }

    public int Next(Random random)
    {
        if (_cumulative is null) return random.Next(_keys);
        var found = Array.BinarySearch(_cumulative, random.NextDouble());
        return Math.Min(found < 0 ? ~found : found + 1, _keys - 1);
    }
}
