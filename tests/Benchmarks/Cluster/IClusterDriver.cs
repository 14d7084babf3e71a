namespace AkkaKv.Benchmarks;

/// <summary>A system's response.</summary>
/// <param name="Value">The value that a read returned.</param>
/// <param name="Failure">The kind of failure, or null on success.</param>
internal readonly record struct Answer(ReadOnlyMemory<byte> Value, string? Failure)
{
    public static Answer Done => default;

    public static Answer Failed(string kind) => new(default, kind);
}

/// <summary>
/// A system's usual C# client. Workloads must not depend on the implementation. Any number of calls may be in flight, and each ends within
/// <see cref="Timeout"/>.
/// </summary>
internal interface IClusterDriver : IAsyncDisposable
{
    static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(5);

    /// <summary>The number of connections if each carries one request at a time, or null if requests are multiplexed.</summary>
    int? Connections { get; }

    /// <summary>Writes a value with the durability that docs/benchmarks.md states for the system.</summary>
    /// <param name="lane">The caller's index, which selects a node or connection.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="w">The number of replicas that must persist the write, if the system supports choosing it.</param>
    ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w);

    /// <param name="lane">The caller's index, which selects a node or connection.</param>
    /// <param name="key">The key.</param>
    /// <param name="r">1 to read any replica's local copy; higher to see every previously acknowledged write.</param>
    ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r);
}
