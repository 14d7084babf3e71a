namespace AkkaKv.Benchmarks;

/// <summary>Counts completed operations, so that a load can be observed while it runs.</summary>
internal sealed class CountingTarget(ILoadTarget target) : ILoadTarget
{
    private long _completed;

    public int Count => target.Count;

    public long Completed => Volatile.Read(ref _completed);

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        var failure = await target.OperateAsync(workload, lane, row, isWrite).ConfigureAwait(false);
        Interlocked.Increment(ref _completed);
        return failure;
    }
}
