using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Divides the steps for many keys into slices that run one at a time, so that other requests get through in between.</summary>
internal static class Slices
{
    private const int SliceBytes = 1024 * 1024;
    private const int FirstKeys = 16;
    private const int FastMilliseconds = 100;
    private const int SlowMilliseconds = 400;

    /// <summary>Lazily divides items into lists, each of which ends once it has reached a limit.</summary>
    public static IEnumerable<List<T>> Split<T>(IEnumerable<T> items, Func<T, long> bytesOf, long bytesLimit, Func<int> keyLimit)
    {
        List<T> slice = [];
        var bytes = 0L;
        foreach (var item in items)
        {
            slice.Add(item);
            bytes += bytesOf(item);
            if (bytes < bytesLimit && slice.Count < keyLimit()) continue;
            yield return slice;
            slice = [];
            bytes = 0;
        }

        if (slice.Count > 0) yield return slice;
    }

    /// <summary>Divides keys by their known sizes, and by the time that the caller has spent on the previous slice.</summary>
    /// <remarks>A step rewrites a whole record, whose size is unknown if the key was not read.</remarks>
    public static IEnumerable<List<ReadOnlyMemory<byte>>> Paced(
        TransactionEnvironment environment, IEnumerable<ReadOnlyMemory<byte>> keys, Func<ReadOnlyMemory<byte>, long> bytesOf)
    {
        var highest = environment.Sizes.SliceKeys;
        var lowest = Math.Min(FirstKeys, highest);
        Invariant.Assert(lowest > 0);
        var limit = lowest;
        foreach (var slice in Split(keys, bytesOf, SliceBytes, () => limit))
        {
            var startedAt = environment.Now;
            yield return slice;
            var elapsed = environment.Now - startedAt;
            if (elapsed > SlowMilliseconds) limit = Math.Max(lowest, limit / 2);
            else if (elapsed < FastMilliseconds) limit = Math.Min(highest, 2 * limit);
            else limit = Math.Min(highest, limit + lowest);
        }
    }
}
