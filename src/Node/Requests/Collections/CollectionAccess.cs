using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One response of an export.</summary>
/// <param name="Type">The collection's type.</param>
/// <param name="Elements">Consecutive elements.</param>
/// <param name="Next">The cursor of the following elements; 0 at the end.</param>
/// <param name="Head">The key, as of this response.</param>
internal sealed record ExportedElements(CollectionType Type, List<ReadOnlyMemory<byte>[]> Elements, ulong Next, KeyRead Head) : ClientReply;

/// <summary>Serves collections outside the Redis protocol, on an event loop. The caller checks access rights.</summary>
internal sealed class CollectionAccess(TransactionEngine engine)
{
    private const int ExportBytes = 4 * 1024 * 1024;

    /// <summary>How long after an import's latest part the cleanup leaves its preloaded members in the index.</summary>
    private const int PreloadMilliseconds = 5 * 60 * 1000;

    private IClusterClient Cluster => engine.Environment.Cluster;

    public static BadRequest ReservedType { get; } = new(
        "The content type belongs to a Redis collection, which cannot be written as a value. Use Redis commands, or `akkakv import`.");

    public static bool IsHead(Found? row) => row is { Versions: [var only] } && TypeOf(only) is not null;

    /// <summary>Presents the head of a collection without reading its pages.</summary>
    public static Found WithoutValue(Found head)
    {
        var type = TypeOf(head.Versions[0])!.Value;
        return With(head, new(default, type == CollectionType.Hash ? HashValue.ContentType : type.ContentType(CollectionForm.Summary)));
    }

    /// <summary>Runs a function in a transaction's body. If it lacks pages, the body runs again.</summary>
    public static ClientReply Guard(PageFinder pages, Func<ClientReply> run)
    {
        try
        {
            return run();
        }
        catch (CollectionException e)
        {
            pages.SubmitRequests();
            return new BadRequest(e.Message);
        }
    }

    /// <summary>Replaces a head with JSON (<see cref="CollectionElements.Present"/>). The result may be from a later revision.</summary>
    public async Task<ClientReply> PresentAsync(ReadOnlyMemory<byte> key, Found head, TimeSpan timeout)
    {
        var stored = new StoredValue(head.Value, head.Versions[0].ContentType);
        // Only transactions can load pages. A failure would fail every listing that includes the key.
        if (IsOrdinary(key) && CollectionHead.IdOf(stored.Bytes, stored.ContentType) != Guid.Empty) return head;
        try
        {
            return With(head, CollectionElements.Present(new PageFinder(engine).Open(stored)!, Cluster.ValueBytesLimit));
        }
        catch (CollectionException)
        {
            // Not all pages are cached.
            return await RunAsync(key, isWrite: false, timeout, (view, pages) => Present(key, head, view, pages)).ConfigureAwait(false);
        }
    }

    /// <summary>Returns <see cref="ExportedElements"/>, <see cref="NotFound"/> or a failure.</summary>
    public Task<ClientReply> ExportAsync(ReadOnlyMemory<byte> key, ulong cursor, TimeSpan timeout) => IsOrdinary(key)
        ? ExportOrdinaryAsync(key, cursor)
        : RunAsync(key, isWrite: false, timeout, (view, pages) => Export(view.Read(key), pages, cursor));

    /// <summary>Stores a part. Returns <see cref="Written"/> or a failure.</summary>
    /// <remarks>A retry leaves a receipt. Otherwise, a delayed attempt of the first part could erase the parts that followed it.</remarks>
    public Task<ClientReply> ImportAsync(Put put, CollectionType type, CollectionPart part, TimeSpan timeout)
    {
        var receipt = put.WriteId is { } writeId ? ReceiptKeyOf(writeId) : null;
        return RunAsync(put.Key, isWrite: true, timeout, (view, pages) =>
        {
            if (put.WriteId is not { } id) return Store(view, pages);
            if (view.Read(receipt).Value is not null) return new Written(default, "", "");
            var reply = RegisterWriters.ValidateLead(id, Cluster.Time) ?? ClientTransaction.ValidateAge(id, view.Now) ?? Store(view, pages);
            if (id.IsRetry && reply is Written) view.Set(receipt, new(default, "", ClientTransaction.ReceiptExpiryOf(id, view.Now)));
            return reply;
        }, receipt);

        ClientReply Store(TransactionView view, PageFinder pages)
        {
            if (put.TimeToLive is not null && Cluster.ClockFault is { } fault) return fault;
            var key = put.Key.Span;
            var collection = part.Offset == 0 ? pages.Open(type, CollectionHead.Empty, key) : pages.Open(view.Get(put.Key), key);
            if (collection?.Type != type) return new BadRequest(CollectionElements.MissingPart);
            CollectionElements.Add(collection, part);
            if (type == CollectionType.SortedSet && part.HasMore)
                collection.Metadata = new SortedSetTree(collection).Stale.PausedUntil(view.Now + PreloadMilliseconds);
            var expiresAt = put.ExpiresAtUnixMilliseconds ?? view.Now + (long?)put.TimeToLive?.TotalMilliseconds;
            view.Set(put.Key, collection.Save(put.Key, view.Set)! with { ExpiresAt = expiresAt });
            return new Written(default, "", "");
        }
    }

    /// <summary>Distinct for each write ID, and from the receipt of a client's transaction, which has another format.</summary>
    private static byte[] ReceiptKeyOf(WriteId id) =>
        TransactionKeys.Receipt(new Guid(XxHash128.Hash(id.StoredForm.Source.ToByteArray(), seed: unchecked((long)id.Number))));

    private static ClientReply Export(KeyRead head, PageFinder pages, ulong cursor)
    {
        if (head.Value is null) return new NotFound(default);
        if (pages.Open(head.Value) is not { } collection) return new UnfitValue(UnfitValueReason.Unknown);
        var (elements, next) = CollectionElements.Read(collection, cursor, ExportBytes);
        return new ExportedElements(collection.Type, elements, next, head);
    }

    private static CollectionType? TypeOf(VersionedValue version) => CollectionTypes.Of(version.ContentType, CollectionForm.Head);

    private static Found With(Found row, StoredValue value) =>
        row with { Versions = [row.Versions[0] with { Value = value.Bytes, ContentType = value.ContentType }] };

    private bool IsOrdinary(ReadOnlyMemory<byte> key) => Cluster.Ring?.Conflicts.IsStrong(key.Span) == false;

    /// <summary>Earlier releases let the key of a small collection become ordinary. Its head holds all of its elements.</summary>
    private async Task<ClientReply> ExportOrdinaryAsync(ReadOnlyMemory<byte> key, ulong cursor)
    {
        var reply = await Cluster.SendAsync(new Get(key) { ReturnsHead = true }).ConfigureAwait(false);
        if (reply is not Found found) return reply;
        if (!IsHead(found)) return new UnfitValue(UnfitValueReason.Unknown);
        var head = new KeyRead(0) { Value = new StoredValue(found.Value, found.Versions[0].ContentType) };
        try
        {
            return Export(head, new PageFinder(engine), cursor);
        }
        catch (CollectionException e)
        {
            return new BadRequest(e.Message);
        }
    }

    private ClientReply Present(ReadOnlyMemory<byte> key, Found earlier, TransactionView view, PageFinder pages)
    {
        var read = view.Read(key);
        var value = pages.Open(read.Value) is { } found ? CollectionElements.Present(found, Cluster.ValueBytesLimit) : read.Value;
        var register = new Register
        {
            Revision = read.Revision,
            IsDeleted = value is null,
            Value = value?.Bytes ?? default,
            ContentType = value?.ContentType ?? "",
            ExpiresAtUnixMilliseconds = read.Value?.ExpiresAt,
            WrittenBy = new WriteId(Guid.Empty, earlier.Versions[0].WrittenAt.Value),
        };
        var call = new RegisterCall(new Get(key), _ => { }, held => StrongOperation.ContextOf(Cluster.Ring!, Token.Of(key.Span), held));
        var reply = call.Shown(register, view.Now);
        return reply is Found row ? row with { IsAgreed = earlier.IsAgreed } : reply;
    }

    private async Task<ClientReply> RunAsync(
        ReadOnlyMemory<byte> key, bool isWrite, TimeSpan timeout, Func<TransactionView, PageFinder, ClientReply> run,
        byte[]? receipt = null)
    {
        ClientReply? reply = null;
        var transaction = new Transaction(view =>
        {
            var pages = new PageFinder(engine, view);
            reply = Guard(pages, () => run(view, pages));
            return ValueTask.CompletedTask;
        })
        {
            Reads = receipt is null ? [key] : [key, receipt],
            Writes = isWrite ? [key] : [],
        };
        return await engine.RunAsync(transaction, timeout).ConfigureAwait(false) switch
        {
            // Released clients do not know this failure.
            TransactionAborted => Overloaded.Of(OverloadReason.Transactions),
            var failure => failure ?? reply!,
        };
    }
}
