namespace AkkaKv.Node;

/// <summary>Monotonic time, for deadlines and intervals. It is meaningless to another process.</summary>
internal static class Monotonic
{
    /// <summary>Milliseconds since an arbitrary moment.</summary>
    public static long Milliseconds(TimeProvider time) =>
        (long)(time.GetTimestamp() * (1000.0 / time.TimestampFrequency));
}
