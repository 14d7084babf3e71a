using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The state in which a commit has left the keys that it read or wrote.</summary>
/// <param name="run">The run that has committed.</param>
/// <param name="loaded">The keys as they were read.</param>
/// <param name="stagedRevisions">The revision that each written key had when it was staged.</param>
internal sealed class CommittedState(
    BatchRun run, Dictionary<ReadOnlyMemory<byte>, KeyRead> loaded, Dictionary<ReadOnlyMemory<byte>, ulong> stagedRevisions)
{
    /// <summary>Returns null if the commit has not used the key, or if its value has expired since.</summary>
    /// <param name="key">The key.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public KeyRead? Find(ReadOnlyMemory<byte> key, long now)
    {
        var read = Find(key);
        return read?.Value?.ExpiresAt <= now ? null : read;
    }

    private KeyRead? Find(ReadOnlyMemory<byte> key)
    {
        if (run.Writes.TryGetValue(key, out var write)) return new KeyRead(stagedRevisions[key] + write.Changes) { Value = write.Value };
        return run.Reads.Contains(key) ? loaded[key] : null;
    }
}
