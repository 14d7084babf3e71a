using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="ChangeLog"/> needs from its node.</summary>
/// <param name="Self">The local replica.</param>
/// <param name="Settings">The limits.</param>
/// <param name="Time">The monotonic clock for timeouts, and the wall clock for the age of changes.</param>
/// <param name="Store">The log's rows.</param>
/// <param name="Start">The number of this start of the node. Each start has a higher one.</param>
/// <param name="StoresHash">Changes if a store is replaced, and with it a part of the log.</param>
internal sealed record ChangeLogEnvironment(
    ReplicaId Self, WatchSettings Settings, TimeProvider Time, ChangeStore Store, ulong Start, ulong StoresHash)
{
    /// <summary>Runs work that waits for the disk. It must not run it before it returns.</summary>
    public required Action<Func<Task>> RunInBackground { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Time);

    /// <summary>The wall clock, in Unix milliseconds.</summary>
    public long WallTime => Time.GetUtcNow().ToUnixTimeMilliseconds();
}
