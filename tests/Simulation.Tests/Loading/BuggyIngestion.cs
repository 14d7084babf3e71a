using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>Plants a bug in a real ingestion.</summary>
internal sealed class BuggyIngestion(IIngestion inner, LsmStore store, LoadBug bug) : IIngestion
{
    private readonly WriteBatch _overwrites = new();

    public IngestionOutcome Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var outcome = inner.Add(key, value);
        if (outcome != IngestionOutcome.Conflict || bug != LoadBug.LocalRowShadowed) return outcome;
        _overwrites.Put(key, value);
        return IngestionOutcome.Added;
    }

    public void Finish() => inner.Finish();

    public async Task CommitAsync()
    {
        await inner.CommitAsync();
        if (_overwrites.Count > 0) await store.CommitAsync(_overwrites);
    }

    public IReadOnlyList<StorageRow> ReadShadowedRows() => bug == LoadBug.IngestedRowShadowed ? [] : inner.ReadShadowedRows();

    public void Dispose() => inner.Dispose();
}
