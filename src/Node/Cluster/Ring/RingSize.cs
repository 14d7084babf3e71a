namespace AkkaKv.Node;

/// <summary>Limits the size of a ring as a message. Akka silently drops messages above its limit.</summary>
internal static class RingSize
{
    /// <summary>
    /// The limit for every ring: the reference configuration's <c>akka.remote.dot-netty.tcp.maximum-frame-size</c>, minus headroom for the
    /// envelope.
    /// </summary>
    public const int MaximumBytes = 15 * 1024 * 1024;

    /// <summary>
    /// An upper bound for the bytes that partitions take in an encoded ring: 2 for each owner before and after a move, and 24 for the rest
    /// of a partition.
    /// </summary>
    public static long MostOf(int partitions, int replicas) => partitions * (24L + 4L * replicas);
}
