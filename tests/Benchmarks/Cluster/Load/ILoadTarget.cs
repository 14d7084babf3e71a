namespace AkkaKv.Benchmarks;

/// <summary>The rows that a <see cref="Load"/> reads and writes.</summary>
internal interface ILoadTarget
{
    int Count { get; }

    /// <summary>Writes a row, or reads and checks it. Returns the kind of failure, or null on success.</summary>
    ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite);
}
