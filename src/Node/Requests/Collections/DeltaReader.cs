using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal sealed record ExportedDelta(CollectionType Type, CollectionDelta Delta) : ClientReply;

/// <summary>Reads a <see cref="CollectionDelta"/> in a transaction, on an event loop. The caller checks access rights.</summary>
internal sealed class DeltaReader(TransactionEngine engine)
{
    private const int DeltaBytes = 4 * 1024 * 1024;

    /// <summary>Returns <see cref="ExportedDelta"/>, <see cref="NotFound"/> or a failure.</summary>
    public async Task<ClientReply> ReadAsync(ReadOnlyMemory<byte> key, IReadOnlySet<ulong> known, TimeSpan timeout)
    {
        ClientReply? reply = null;
        var transaction = new Transaction(view =>
        {
            var pages = new PageFinder(engine, view);
            reply = CollectionAccess.Guard(pages, () => Read(view.Get(key), pages, known));
            return ValueTask.CompletedTask;
        })
        {
            Reads = [key],
        };
        return await engine.RunAsync(transaction, timeout).ConfigureAwait(false) ?? reply!;
    }

    private static ClientReply Read(StoredValue? value, PageFinder pages, IReadOnlySet<ulong> known)
    {
        if (value is null) return new NotFound(default);
        return pages.Open(value) is { } collection && CollectionElements.HasPositions(collection.Type)
            ? new ExportedDelta(collection.Type, CollectionElements.ReadDelta(collection, known, DeltaBytes))
            : new UnfitValue(UnfitValueReason.Unknown);
    }
}
