using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The memory that the buffers of all connections share. Not thread-safe.</summary>
internal sealed class ByteBudget(long limit)
{
    public long Limit => limit;

    public long Used { get; private set; }

    /// <summary>True if more than half is in use. Clients that hold memory without making progress then get less time.</summary>
    public bool IsScarce => Used > limit / 2;

    public bool HasRoomFor(long bytes) => Used + bytes <= limit;

    /// <summary>Counts bytes as used, even beyond the limit.</summary>
    public void Take(long bytes) => Used += bytes;

    public void Return(long bytes)
    {
        Used -= bytes;
        Invariant.Assert(Used >= 0);
    }
}
