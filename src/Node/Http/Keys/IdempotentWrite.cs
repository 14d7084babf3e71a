using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A write with an idempotency key. It is sent with the write ID from its <see cref="IdempotencyReceipt"/>.</summary>
/// <remarks>
/// A put or delete of an ordinary key is rejected, because its retry can replace a later value. The header is not the common
/// <c>Idempotency-Key</c>, because programs may already send that one with such writes.
/// </remarks>
internal sealed class IdempotentWrite(HttpClients clients, WriteRequest firstWrite, IdempotencyReceipt receipt)
{
    public const string Header = "X-AkkaKv-Idempotency-Key";

    private const int MaximumLength = 255;

    private static readonly TimeSpan MinimumTimeout = TimeSpan.FromMilliseconds(1);

    public static BadRequest UnsupportedRoute { get; } = new(
        $"This route does not support {Header}. Nothing was changed. Remove the header: /kv:put and /kv:elements take write IDs, and a "
        + "lock request can be repeated with the same holder.");

    private static BadRequest NotStrong { get; } = new(
        $"{Header} requires a strong key, because an ordinary key can apply a retry again. This request changed nothing. Add a strong "
        + $"rule for the key's prefix, or send {KvRequest.WriteIdHeader} instead.");

    /// <summary>Returns null for a read, or without the header. Throws <see cref="BadHttpInput"/> if the header cannot be used.</summary>
    public static IdempotentWrite? Of(HttpContext http, IProtocolMessage request)
    {
        if (request is not (WriteRequest or MultiPut or Transact { IsReadOnly: false })) return null;
        if (!http.Request.Headers.TryGetValue(Header, out var values) || request is ClientRequest { IsFromNode: true }) return null;
        if (request is not (Put or Delete or Add or MergeableUpdate or Transact)) throw new BadHttpInput(UnsupportedRoute);
        if (values is not [{ Length: > 0 and <= MaximumLength } text] || text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            throw new BadHttpInput($"{Header} must be given once, with 1 to {MaximumLength} printable ASCII characters, such as a UUID.");
        if (http.Request.Headers.ContainsKey(KvRequest.WriteIdHeader))
            throw new BadHttpInput($"Send either {Header} or {KvRequest.WriteIdHeader}, but not both.");

        var write = request as WriteRequest ?? ((Transact)request).Operations.OfType<WriteRequest>().First();
        var hash = request is Transact transaction ? TransactionCodec.HashOf(transaction) : HashOf(http.Request, write);
        var clients = http.RequestServices.GetRequiredService<HttpClients>();
        return new IdempotentWrite(clients, write, new IdempotencyReceipt(text, write.Key.Span, hash));
    }

    /// <summary>Sends a request that has been checked and admitted, so that a rejected caller leaves no receipt.</summary>
    public async Task<ClientReply> SendAsync(IProtocolMessage request, TimeSpan timeout)
    {
        if (ValidateRing() is { } unsupported) return unsupported;
        var node = clients.Node;
        var started = node.Context.Time.GetTimestamp();
        var failure = await node.Transactions.CallAsync(engine => receipt.ClaimAsync(engine, timeout), CancellationToken.None)
            .ConfigureAwait(false);
        if (failure is not null) return failure;
        // The rule may have been removed in the meantime.
        if (ValidateRing() is { } changed) return changed;

        IProtocolMessage identified = request is Transact transaction
            ? transaction with { WriteId = receipt.WriteId }
            : (WriteRequest)request with { WriteId = receipt.WriteId };
        var remaining = timeout - node.Context.Time.GetElapsedTime(started);
        if (remaining < MinimumTimeout) remaining = MinimumTimeout;
        return await clients.ToRouter(identified, remaining).ConfigureAwait(false);
    }

    /// <summary>A retry may have another timeout. For an empty context, each node substitutes one of its own.</summary>
    private static byte[] HashOf(HttpRequest http, WriteRequest write)
    {
        var context = http.Headers[KvRequest.ContextHeader] is [""] ? ReadOnlyMemory<byte>.Empty : write.Context;
        var kind = BitConverter.GetBytes((int)ProtocolCodec.KindOf(write));
        return SHA256.HashData([.. kind, .. ProtocolCodec.Encode(write with { Timeout = null, Context = context })]);
    }

    private RequestFailure? ValidateRing()
    {
        if (clients.Node.Context.Ring is not { } ring) return HttpDoor.WaitingForRing(clients.Node);
        if (!GatedFeature.IdempotencyKeys.IsEnabledIn(ring.Document)) return new BadRequest(GatedFeature.IdempotencyKeys.Refusal);
        return firstWrite is MergeableUpdate || ring.Conflicts.IsStrong(firstWrite.Key.Span) ? null : NotStrong;
    }
}
