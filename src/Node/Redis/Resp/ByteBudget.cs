using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A limit on memory. One thread takes and returns bytes, and any thread may read the total.</summary>
internal sealed class ByteBudget(long limit)
{
    /// <summary>The other threads' views of a shared budget.</summary>
    private ByteBudget[] _others = [];
    private long _taken;

    public long Limit => limit;

    public long Used
    {
        get
        {
            var used = Volatile.Read(ref _taken);
            foreach (var other in _others) used += Volatile.Read(ref other._taken);
            return used;
        }
    }

    /// <summary>True if more than half is in use. Clients that hold memory without making progress then get less time.</summary>
    public bool IsScarce => Used > limit / 2;

    /// <summary>
    /// Creates one view of a budget for each thread. Each view has its own counter, so it needs no lock. Threads that check for room at the
    /// same moment can exceed the limit by one allocation each.
    /// </summary>
    public static ByteBudget[] Shared(long limit, int threads)
    {
        ByteBudget[] views = [.. Enumerable.Range(0, threads).Select(_ => new ByteBudget(limit))];
        foreach (var view in views) view._others = [.. views.Where(other => other != view)];
        return views;
    }

    public bool HasRoomFor(long bytes) => Used + bytes <= limit;

    /// <summary>Counts bytes as used, even beyond the limit.</summary>
    public void Take(long bytes) => Volatile.Write(ref _taken, _taken + bytes);

    public void Return(long bytes)
    {
        Take(-bytes);
        Invariant.Assert(_taken >= 0);
    }
}
