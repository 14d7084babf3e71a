using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The hidden strong key that ties a client's opaque idempotency key to one request, its write ID and its response.</summary>
/// <remarks>
/// <para>The first request stores its hash and a timestamp, from which every node derives the same write ID. When it has a result, it
/// stores that too, and later requests return it without writing. Until then they are retries of the write, which its key recognizes or
/// reports as unknown.</para>
/// <para>The receipt belongs to the key that the request writes, so only callers with the right to that key can use or occupy it.</para>
/// <para>Its methods must be called on an event loop.</para>
/// </remarks>
internal sealed class IdempotencyReceipt
{
    public static readonly TimeSpan Retention = TimeSpan.FromHours(24);

    /// <summary>A larger response is not stored. Its write is then recognized only for as long as its key remembers it.</summary>
    private const int ResponseLimitBytes = 16 * 1024;

    private const int HashBytes = 16;

    private readonly Guid _source;
    private readonly byte[] _receiptKey;
    private readonly ByteString _requestHash;
    private Wire.Receipt? _claimed;

    /// <param name="idempotencyKey">The client's key, without NUL characters.</param>
    /// <param name="writtenKey">The first key that the request writes.</param>
    /// <param name="requestHash">The SHA-256 of everything that determines the request's effect.</param>
    public IdempotencyReceipt(string idempotencyKey, ReadOnlySpan<byte> writtenKey, byte[] requestHash)
    {
        _source = SourceOf(idempotencyKey, writtenKey);
        _receiptKey = TransactionKeys.Receipt(_source);
        _requestHash = ByteString.CopyFrom(requestHash, 0, HashBytes);
    }

    /// <summary>The ID of the write's first attempt. Like the next two, it is valid after <see cref="ClaimAsync"/> has succeeded.</summary>
    public WriteId WriteId => new(_source, _claimed!.Stamp);

    /// <summary>True if this request has created the receipt.</summary>
    public bool IsFirst { get; private set; }

    /// <summary>The response to an earlier request; null if none is stored.</summary>
    public ClientReply? Response => _claimed!.ResponseKind == 0
        ? null
        : (ClientReply)ProtocolCodec.Decode((MessageKind)_claimed.ResponseKind, _claimed.Response.Memory);

    private static BadRequest Reused { get; } = new(
        "The idempotency key belongs to a different request. This request changed nothing. Use a new idempotency key for each write.");

    /// <summary>An ID that is the same for all requests with this idempotency key and this key.</summary>
    public static Guid SourceOf(string idempotencyKey, ReadOnlySpan<byte> writtenKey) =>
        new(SHA256.HashData([.. Encoding.UTF8.GetBytes(idempotencyKey), 0, .. writtenKey]).AsSpan(0, HashBytes));

    /// <summary>Reads the receipt, or creates it. Returns null on success.</summary>
    public async Task<RequestFailure?> ClaimAsync(TransactionEngine engine, TimeSpan timeout)
    {
        var cluster = engine.Environment.Cluster;
        if (cluster.ClockFault is { } fault) return fault;

        // Without a strong rule, the hidden keys become strong only when the ring requires transactions.
        if (cluster.Ring is { Conflicts.HasStrong: false }
            && await engine.Environment.EnableAsync().ConfigureAwait(false) is { } disabled)
        {
            return disabled;
        }

        if (await RunAsync(engine, Claim, timeout).ConfigureAwait(false) is { } failure) return failure;
        return _claimed!.RequestHash == _requestHash ? null : Reused;
    }

    /// <summary>Records the outcome of the write. If that fails, later requests remain retries, which is safe.</summary>
    public async Task CompleteAsync(TransactionEngine engine, ClientReply reply, TimeSpan timeout)
    {
        IReadOnlyList<ClientReply> replies = reply is MultiReply batch ? batch.Replies : [reply];
        if (replies.All(one => one is not RequestFailure))
            await StoreAsync(engine, reply, timeout).ConfigureAwait(false);
        else if (IsFirst && reply is PreconditionFailed or VersionMismatch or ConditionFailed)
            await StoreAsync(engine, reply, timeout).ConfigureAwait(false);
        else if (IsFirst && replies.All(one => one is RequestFailure and not RequestTimeout))
            await RunAsync(engine, DeleteUnlessRepeated, timeout).ConfigureAwait(false);
    }

    private async Task StoreAsync(TransactionEngine engine, ClientReply reply, TimeSpan timeout)
    {
        var encoded = ProtocolCodec.Encode(reply);
        if (encoded.Length > ResponseLimitBytes && reply is MultiReply batch)
            encoded = ProtocolCodec.Encode(new MultiReply([.. batch.Replies.Select(_ => new Written(default, "", ""))]));
        if (encoded.Length > ResponseLimitBytes) return;
        await RunAsync(engine, Store, timeout).ConfigureAwait(false);

        void Store(TransactionView view)
        {
            // A failure proves nothing about the attempt of another request.
            if (Read(view) is not { ResponseKind: 0 } receipt || receipt.Stamp != _claimed!.Stamp) return;
            if (reply is RequestFailure && receipt.IsRepeated) return;
            receipt.ResponseKind = (uint)ProtocolCodec.KindOf(reply);
            receipt.Response = ByteString.CopyFrom(encoded);
            Write(view, receipt);
        }
    }

    private void Claim(TransactionView view)
    {
        var stored = Read(view);
        IsFirst = stored is null;
        _claimed = stored ?? new Wire.Receipt { Stamp = HybridTimestamp.Of(view.Now).Value, RequestHash = _requestHash };
        if (stored is not null)
        {
            if (stored.ResponseKind != 0 || stored.IsRepeated || stored.RequestHash != _requestHash) return;
            _claimed.IsRepeated = true;
        }

        Write(view, _claimed);
    }

    /// <summary>Lets the next request start over, because no attempt can have taken effect.</summary>
    private void DeleteUnlessRepeated(TransactionView view)
    {
        if (Read(view) is { IsRepeated: false } receipt && receipt.Stamp == _claimed!.Stamp) view.Set(_receiptKey, null);
    }

    private Task<RequestFailure?> RunAsync(TransactionEngine engine, Action<TransactionView> body, TimeSpan timeout)
    {
        return engine.RunAsync(new Transaction(Run) { Reads = [_receiptKey], Writes = [_receiptKey], IsBrief = true }, timeout);

        ValueTask Run(TransactionView view)
        {
            body(view);
            return ValueTask.CompletedTask;
        }
    }

    private Wire.Receipt? Read(TransactionView view) =>
        view.Read(_receiptKey).Value is { } value ? Wire.Receipt.Parser.ParseFrom(value.Bytes.Span) : null;

    private void Write(TransactionView view, Wire.Receipt receipt)
    {
        var expiresAt = new HybridTimestamp(receipt.Stamp).UnixMilliseconds + (long)Retention.TotalMilliseconds;
        view.Set(_receiptKey, new StoredValue(receipt.ToByteArray(), "", expiresAt));
    }
}
