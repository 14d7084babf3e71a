using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Maps a client's opaque idempotency key to a write ID, which is the same on every node.</summary>
/// <remarks>
/// <para>A write ID needs a timestamp, by which a strong key tells a new write from one that it has forgotten. An opaque key has none, so
/// the first request stores one in a receipt, together with the hash of the request. Later requests read it there.</para>
/// <para>The ID is always marked as a retry, because another node may already have sent the write. A write that its key has forgotten is
/// therefore rejected with an unknown outcome, and never reported as not applied.</para>
/// <para>The receipt belongs to the key that the request writes, so only callers with the right to that key can use or occupy it.</para>
/// </remarks>
internal sealed class IdempotencyReceipt
{
    public static readonly TimeSpan Retention = TimeSpan.FromHours(24);

    private const int HashBytes = 16;

    private readonly Guid _source;
    private readonly byte[] _receiptKey;
    private readonly ByteString _requestHash;
    private Wire.Receipt? _stored;

    /// <param name="idempotencyKey">The client's key, without NUL characters.</param>
    /// <param name="writtenKey">The first key that the request writes.</param>
    /// <param name="requestHash">The SHA-256 of everything that determines the request's effect.</param>
    public IdempotencyReceipt(string idempotencyKey, ReadOnlySpan<byte> writtenKey, byte[] requestHash)
    {
        byte[] name = [.. Encoding.UTF8.GetBytes(idempotencyKey), 0, .. writtenKey];
        _source = new Guid(SHA256.HashData(name).AsSpan(0, HashBytes));
        _receiptKey = TransactionKeys.Receipt(_source);
        _requestHash = ByteString.CopyFrom(requestHash, 0, HashBytes);
    }

    /// <summary>The ID with which to send the write, after <see cref="ClaimAsync"/> has succeeded.</summary>
    public WriteId WriteId => new(_source, _stored!.Stamp, IsRetry: true);

    private static BadRequest Reused { get; } = new(
        "The idempotency key belongs to a different request. This request changed nothing. Use a new idempotency key for each write.");

    /// <summary>Reads the receipt, or creates it. Returns null on success. Must be called on an event loop.</summary>
    public async Task<RequestFailure?> ClaimAsync(TransactionEngine engine, TimeSpan timeout)
    {
        if (engine.Environment.Cluster.ClockFault is { } fault) return fault;
        var transaction = new Transaction(ReadOrCreate) { Reads = [_receiptKey], Writes = [_receiptKey], IsBrief = true };
        if (await engine.RunAsync(transaction, timeout).ConfigureAwait(false) is { } failure) return failure;
        return _stored!.RequestHash == _requestHash ? null : Reused;
    }

    private ValueTask ReadOrCreate(TransactionView view)
    {
        if (view.Read(_receiptKey).Value is { } value)
        {
            _stored = Wire.Receipt.Parser.ParseFrom(value.Bytes.Span);
            return ValueTask.CompletedTask;
        }

        _stored = new Wire.Receipt { Stamp = HybridTimestamp.Of(view.Now).Value, RequestHash = _requestHash };
        view.Set(_receiptKey, new StoredValue(_stored.ToByteArray(), "", view.Now + (long)Retention.TotalMilliseconds));
        return ValueTask.CompletedTask;
    }
}
