using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>An ingestion into a <see cref="SimEngine"/>. <see cref="LoadRun"/> tests bulk loads against the real engine.</summary>
/// <param name="node">The node.</param>
/// <param name="known">Returns the causal history of a row.</param>
/// <param name="log">Queues a change that becomes durable with the next fsync, and a callback for that moment.</param>
/// <param name="persist">Writes rows to the disk.</param>
/// <param name="ended">Called on disposal.</param>
internal sealed class SimIngestion(
    SimNode node, Func<StorageRow, DotSet> known, Action<Action, Action> log, Action<IEnumerable<KeyValuePair<byte[], Row?>>> persist,
    Action<SimIngestion> ended) : IIngestion
{
    private readonly List<KeyValuePair<byte[], Row?>> _added = [];
    private readonly HashSet<byte[]> _written = new(RowKeyComparer.Instance);
    private Exception? _failure;
    private bool _isCommitted;

    public IngestionOutcome Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (node.Disk.RowOf(key.ToArray()) is { } row) return value.SequenceEqual(row.Value) ? IngestionOutcome.Unchanged : IngestionOutcome.Conflict;
        _added.Add(new(key.ToArray(), new Row(value.ToArray(), known(new StorageRow(key.ToArray(), value.ToArray())))));
        return IngestionOutcome.Added;
    }

    public void OnWritten(byte[] key, bool isDelete)
    {
        if (_isCommitted) return;
        _written.Add(key);
        if (isDelete && RowKey.IsRecord(key)) _failure = new IngestionConflictException("a key in its range was deleted");
    }

    public void Finish()
    {
    }

    public void Commit(Action<Exception?> completed) => log(Install, () => completed(_failure));

    public Task CommitAsync() => throw new NotSupportedException();

    public IReadOnlyList<StorageRow> ReadShadowedRows() =>
        [.. _added.Where(row => _written.Contains(row.Key)).Select(row => new StorageRow(row.Key, row.Value!.Value))];

    public void Dispose() => ended(this);

    private void Install()
    {
        if (_failure is not null) return;
        _isCommitted = true;
        foreach (var row in _added) node.Simulation.Checker.Cover(_written.Contains(row.Key) ? "ingested row shadowed" : "row ingested");
        persist(_added.Where(row => !_written.Contains(row.Key)));
    }
}
