using System.Buffers;

namespace AkkaKv.Node;

/// <summary>Divides a listing (<see cref="RowStreamRequest.WantsOnlyBallots"/>) into chunks of keys to settle. It stores nothing.</summary>
internal sealed class StrongKeyListing(TokenRange range) : IBulkLoad
{
    private const long KeyBytesLimit = 2 << 20;

    private readonly ArrayBufferWriter<byte> _lastKey = new();
    private List<StrongRow> _strongRows = [];
    private long _keyBytes;

    /// <inheritdoc/>
    public bool IsFull => _keyBytes >= KeyBytesLimit;

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        BulkLoad.Validate(rowKey, _lastKey.WrittenSpan, range);
        _lastKey.ResetWrittenCount();
        _lastKey.Write(rowKey);
        if (StrongRow.Of(rowKey, record) is not { } row) return;
        _strongRows.Add(row);
        _keyBytes += rowKey.Length;
    }

    /// <inheritdoc/>
    public Task<LoadedChunk> CommitAsync(CancellationToken cancellation)
    {
        var chunk = new LoadedChunk(_lastKey.WrittenSpan.ToArray(), Rows: 0, Bytes: 0, _strongRows, Rejection: null);
        (_strongRows, _keyBytes) = ([], 0);
        return Task.FromResult(chunk);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
