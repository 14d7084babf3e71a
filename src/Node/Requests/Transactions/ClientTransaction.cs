using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The body of a <see cref="Transact"/> request, which takes effect at most once for its write ID.</summary>
/// <remarks>
/// The transaction also writes its writer's <em>receipt</em>: the stamp and the response. A retry finds it there. Receipts expire, so a
/// request whose receipt may be gone is not run.
/// </remarks>
internal sealed class ClientTransaction(Transact request, TransactionEngine engine)
{
    private static readonly long WindowMilliseconds = (long)Transact.RetryWindow.TotalMilliseconds;

    private readonly byte[]? _receiptKey =
        request is { IsReadOnly: false, WriteId: { } id } ? TransactionKeys.Receipt(id.StoredForm.Source) : null;

    private readonly bool _isLarge = TransactionLimits.IsLarge(request);
    private ByteString? _hash;

    /// <summary>The response of the last run.</summary>
    public ClientReply? Reply { get; private set; }

    /// <summary>Set if the last run found its receipt but not all of its writes, in a cluster that has had a restore.</summary>
    public ReplacedWrites? Replaced { get; private set; }

    /// <summary>Rejects a write ID whose receipt may have expired, or has been replaced by that of a later stamp.</summary>
    public static RequestFailure? ValidateAge(WriteId id, long now, ulong lastStamp = 0) =>
        lastStamp <= id.Number && now - new HybridTimestamp(id.Number).UnixMilliseconds <= WindowMilliseconds ? null
        : id.IsRetry ? RequestTimeout.OfExpiredWriteId()
        : new StaleWrite(Math.Max(lastStamp, HybridTimestamp.Of(now).Value));

    public static long ReceiptExpiryOf(WriteId id, long now) =>
        Math.Max(new HybridTimestamp(id.Number).UnixMilliseconds, now) + (2 * WindowMilliseconds);

    public Transaction ToTransaction()
    {
        ReadOnlyMemory<byte>[] receipt = _receiptKey is null ? [] : [_receiptKey];
        return new Transaction(RunAsync)
        {
            Reads = [.. request.Keys.Distinct(KeyComparer.Instance), .. receipt],
            Writes = [.. request.Operations.OfType<WriteRequest>().Select(write => write.Key).Distinct(KeyComparer.Instance), .. receipt],
            IsBrief = !_isLarge,
        };
    }

    public ValueTask RunAsync(TransactionView view)
    {
        Replaced = null;
        Reply = !request.IsReadOnly && engine.Environment.Cluster.ClockFault is { } fault ? fault
            : _receiptKey is null ? Evaluate(view)
            : EvaluateOnce(view, _receiptKey, request.WriteId!.Value);
        return ValueTask.CompletedTask;
    }

    /// <summary>Tells the client if the transaction has failed only because its receipt lacks a majority.</summary>
    public RequestFailure Explain(RequestFailure failure)
    {
        // A retry must keep its write ID, because an earlier attempt may have committed.
        if (failure is not NotEnoughReplicas { IsOutage: true } few || request.WriteId is not { IsRetry: false }) return failure;
        var cluster = engine.Environment.Cluster;
        var isOnlyReceipt = _receiptKey is not null && cluster.ExpectsOutage(_receiptKey) && !request.Keys.Any(cluster.ExpectsOutage);
        if (!isOnlyReceipt) return failure;
        return few with { Cause = NotEnoughReplicas.UnavailableReceipt, CauseCode = CauseCode.UnavailableReceipt };
    }

    private ClientReply Evaluate(TransactionView view)
    {
        var pages = new PageFinder(engine, view);
        var reply = CollectionAccess.Guard(pages, () => TransactionEvaluator.Run(request, view, Present));
        if (reply is RequestFailure) view.DiscardWrites();
        return reply;

        StoredValue Present(StoredValue value) => pages.Open(value) is { } collection
            ? CollectionElements.Present(collection, collection.ElementBytesLimit) with { ExpiresAt = value.ExpiresAt }
            : value;
    }

    private ClientReply EvaluateOnce(TransactionView view, byte[] receiptKey, WriteId id)
    {
        // Unlike Get, Read repeats the run if the receipt was not loaded, so the age below is checked after the receipt was read.
        var read = view.Read(receiptKey);
        var last = read.Value is { } stored ? Wire.Receipt.Parser.ParseFrom(stored.Bytes.Span) : null;
        if (last?.Stamp == id.Number) return last.RequestHash == Hash() ? Replay(view, last, read) : Reused();
        if (ValidateAge(id, view.Now, last?.Stamp ?? 0) is { } stale) return stale;

        // A retry leaves a receipt even if it changes nothing, because an earlier attempt must not succeed later.
        var reply = Evaluate(view);
        if (view.Failure is not null || (reply is RequestFailure && !id.IsRetry)) return reply;
        var receipt = TransactReceipt.Of(reply, _isLarge);
        receipt.Stamp = id.Number;
        receipt.RequestHash = Hash();
        if (receipt.Failure is not null) view.DiscardWrites();
        view.Set(receiptKey, new StoredValue(receipt.ToByteArray(), "", ReceiptExpiryOf(id, view.Now)));
        return receipt.Failure is null ? reply : TransactReceipt.ReplyOf(receipt);
    }

    private ClientReply Replay(TransactionView view, Wire.Receipt receipt, KeyRead read)
    {
        var reply = TransactReceipt.ReplyOf(receipt);
        var ring = engine.Environment.Cluster.Ring!.Document;
        if (reply is not Transacted result || !ring.Features.Contains(NodeFeature.Restore)) return reply;
        var keys = ReplacedWrites.FindKeys(request, result, view);
        if (keys.Count == 0) return reply;
        var committedAt = DateTimeOffset.FromUnixTimeMilliseconds(read.Value!.ExpiresAt!.Value - (2 * WindowMilliseconds));
        Replaced = new ReplacedWrites(keys, committedAt, IsBelowRevisionFloor: read.Revision <= (ulong)ring.RevisionFloor)
        {
            HasComplexValue = keys.Select(replaced => view.Read(replaced.Key))
                .Any(key => key.HasSiblings || CollectionTypes.IsReserved(key.Value?.ContentType)),
        };
        return reply;
    }

    private static BadRequest Reused() =>
        new("The write ID belongs to a different transaction. Nothing was changed. Use a new write ID for each transaction.");

    /// <summary>Ties a receipt to its request, so that it reveals nothing to a caller without the rights to that request's keys.</summary>
    private ByteString Hash() => _hash ??= ByteString.CopyFrom(TransactionCodec.HashOf(request), 0, 16);
}
