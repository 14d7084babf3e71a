namespace AkkaKv.Cli;

/// <summary>Chooses the key index for the next request.</summary>
internal sealed class KeyChooser
{
    /// <summary>YCSB's Zipf exponent. With a million keys, about one request in fifteen is for the hottest key.</summary>
    private const double Skew = 0.99;

    private readonly int _keys;

    /// <summary>The cumulative distribution over the keys, or null if it is uniform.</summary>
    private readonly double[]? _upTo;

    public KeyChooser(int keys, bool hasHotKeys)
    {
        _keys = keys;
        if (!hasHotKeys) return;
        _upTo = new double[keys];
        var sum = 0.0;
        for (var key = 0; key < keys; key++) _upTo[key] = sum += Math.Pow(key + 1, -Skew);
        for (var key = 0; key < keys; key++) _upTo[key] /= sum;
    }

    public int Next(Random random)
    {
        if (_upTo is null) return random.Next(_keys);
        var found = Array.BinarySearch(_upTo, random.NextDouble());
        return Math.Min(found < 0 ? ~found : found + 1, _keys - 1);
    }
}
