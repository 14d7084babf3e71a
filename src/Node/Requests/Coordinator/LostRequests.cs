namespace AkkaKv.Node;

/// <summary>The numbers of requests to a lost peer that no client waits for. They fail a few at a time. Not thread-safe.</summary>
/// <remarks>
/// By the time that a hung peer counts as lost, the writes of two seconds wait for it. Storing all of their hints at once would delay the
/// clients' requests.
/// </remarks>
internal sealed class LostRequests
{
    public const int SmallestBatch = 16;

    /// <summary>The most batches that follow a loss, so that the hints do not wait longer on a busy node.</summary>
    public const int BatchLimit = 64;

    private readonly Queue<ulong> _numbers = new();
    private int _batchSize = SmallestBatch;

    public bool IsEmpty => _numbers.Count == 0;

    public void Add(ulong number)
    {
        _numbers.Enqueue(number);
        if (_numbers.Count > BatchLimit * _batchSize) _batchSize++;
    }

    public List<ulong> TakeBatch()
    {
        List<ulong> batch = [];
        while (batch.Count < _batchSize && _numbers.TryDequeue(out var number)) batch.Add(number);
        if (IsEmpty) _batchSize = SmallestBatch;
        return batch;
    }
}
