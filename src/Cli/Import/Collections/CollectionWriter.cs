using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Writes one collection at a time. It holds back a set, sorted set or hash until its last part, and then sorts it.</summary>
/// <param name="sorts">Limits how many writers use the memory for a sort.</param>
/// <param name="progress">Counts the elements.</param>
internal sealed class CollectionWriter(SemaphoreSlim sorts, ElementProgress progress) : IDisposable
{
    private SpooledCollection? _held;

    /// <summary>Returns the first failure or the last response; null if the part was held back, or the collection has expired.</summary>
    /// <param name="row">The record of the part.</param>
    /// <param name="part">The first part of a collection, or the one that follows the previous call's.</param>
    /// <param name="write">Writes a record, as <see cref="RecordWriter"/> does.</param>
    /// <param name="cancellationToken">Cancels the wait for other writers.</param>
    /// <exception cref="FormatException">An element is invalid.</exception>
    public async Task<KvResponse?> WriteAsync(
        KvRow row, CollectionPart part, Func<KvRow, Task<KvResponse?>> write, CancellationToken cancellationToken)
    {
        progress.CountRead(part);
        if (part.Offset == 0) Begin(CollectionTypes.Of(row.Versions[0].ContentType, CollectionForm.Part), part.HasMore);
        if (_held is null) return await SendAsync(row, [part], write);
        _held.Add(part);
        if (part.HasMore) return null;

        using var whole = _held;
        _held = null;
        await sorts.WaitAsync(cancellationToken);
        try
        {
            return await SendAsync(row, whole.InTreeOrder(), write);
        }
        finally
        {
            sorts.Release();
        }
    }

    public void Dispose() => _held?.Dispose();

    private void Begin(CollectionType? type, bool hasMore)
    {
        _held?.Dispose();
        _held = hasMore && type is { } known && SpooledCollection.Supports(known) ? new SpooledCollection(known) : null;
    }

    private async Task<KvResponse?> SendAsync(KvRow row, IEnumerable<CollectionPart> parts, Func<KvRow, Task<KvResponse?>> write)
    {
        KvResponse? response = null;
        foreach (var part in parts)
        {
            response = await write(row with { Versions = [row.Versions[0] with { Value = part.Encode() }] });
            if (response is not { IsSuccess: true }) break;
            progress.CountWritten(part);
        }

        return response;
    }
}
