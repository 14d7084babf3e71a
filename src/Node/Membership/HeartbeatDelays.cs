using System.Numerics;

namespace AkkaKv.Node;

/// <summary>
/// A histogram of how late signs of life were since this node started. The delay includes the sender, the network and the receiver. Each
/// power of two has eight buckets, so values are accurate to an eighth. Thread-safe.
/// </summary>
internal sealed class HeartbeatDelays
{
    private const int StepBits = 3;
    private const int Steps = 1 << StepBits;

    private readonly long[] _counts = new long[64 << StepBits];
    private long _count;
    private long _longest;

    /// <summary>The number of signs of life.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>The longest delay, in milliseconds.</summary>
    public long LongestMilliseconds => Interlocked.Read(ref _longest);

    /// <summary>The 99th percentile of the delays, in milliseconds; 0 before the first sign.</summary>
    public long P99Milliseconds
    {
        get
        {
            var above = Count / 100;
            for (var place = _counts.Length - 1; place >= 0; place--)
            {
                above -= Interlocked.Read(ref _counts[place]);
                if (above < 0) return Math.Min(Highest(place), LongestMilliseconds);
            }

            return 0;
        }
    }

    public void Add(long milliseconds)
    {
        Interlocked.Increment(ref _counts[PlaceOf(milliseconds)]);
        Interlocked.Increment(ref _count);
        var longest = LongestMilliseconds;
        while (milliseconds > longest)
        {
            var seen = Interlocked.CompareExchange(ref _longest, milliseconds, longest);
            if (seen == longest) break;
            longest = seen;
        }
    }

    private static int PlaceOf(long milliseconds)
    {
        if (milliseconds < Steps) return (int)Math.Max(0, milliseconds);
        var shift = BitOperations.Log2((ulong)milliseconds) - StepBits;
        return ((shift + 1) << StepBits) + (int)((milliseconds >> shift) - Steps);
    }

    /// <summary>The upper limit of a bucket.</summary>
    private static long Highest(int place)
    {
        if (place < Steps) return place;
        var shift = (place >> StepBits) - 1;
        return ((long)(Steps + (place & (Steps - 1)) + 1) << shift) - 1;
    }
}
