using System.Security.Cryptography;
using AkkaKv.Protocol;
using Sender = System.Func<AkkaKv.Protocol.IProtocolMessage, System.TimeSpan, System.Threading.Tasks.Task<AkkaKv.Protocol.ClientReply>>;

namespace AkkaKv.Node;

/// <summary>Sends a write with an idempotency key at most once, by means of its <see cref="IdempotencyReceipt"/>.</summary>
/// <param name="node">This node.</param>
/// <param name="idempotencyKey">The value of the header.</param>
/// <param name="hasEmptyContext">True if the node has replaced an empty context with one of its own.</param>
/// <param name="body">The part of the request that its message does not contain; usually empty.</param>
/// <param name="send">Runs the write.</param>
internal sealed class IdempotentWrite(NodeParts node, string idempotencyKey, bool hasEmptyContext, byte[] body, Sender send)
{
    public const string Header = "Idempotency-Key";

    /// <summary>Another name for <see cref="Header"/>.</summary>
    private const string PrefixedHeader = "X-AkkaKv-Idempotency-Key";

    private const int MaximumLength = 255;

    private static readonly TimeSpan MinimumTimeout = TimeSpan.FromMilliseconds(1);

    /// <summary>How long a response waits until it is stored in the receipt.</summary>
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Wraps the sender of a write that has the header. Throws <see cref="BadHttpInput"/> if that cannot be used.</summary>
    /// <param name="http">The HTTP request.</param>
    /// <param name="request">Its message.</param>
    /// <param name="send">Runs a message that has been checked and admitted, so that a rejected caller leaves no receipt.</param>
    /// <param name="body">Returns the part of the request that its message does not contain; null if there is none.</param>
    public static Sender Wrap(HttpContext http, IProtocolMessage request, Sender send, Func<byte[]>? body = null)
    {
        if (request is not (WriteRequest { IsFromNode: false } or MultiPut { Writes.IsEmpty: false } or Transact { IsReadOnly: false }))
            return send;
        if (KeyOf(http.Request) is not { } key) return send;
        if (request is WriteRequest { WriteId: not null } or Transact { WriteId: not null }
            || (request is MultiPut batch && batch.Writes.Any(write => write.WriteId is not null)))
        {
            throw new BadHttpInput($"Send either {Header} or a write ID, but not both.");
        }

        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var hasEmptyContext = http.Request.Headers[KvRequest.ContextHeader] is [""];
        return new IdempotentWrite(node, key, hasEmptyContext, body?.Invoke() ?? [], send).SendAsync;
    }

    /// <summary>The holder of a lease whose request names none. A repeated request gets the same one.</summary>
    public static Guid NewHolder(HttpRequest http, ReadOnlySpan<byte> lockKey) =>
        KeyOf(http) is { } key ? IdempotencyReceipt.SourceOf(key, lockKey) : Guid.NewGuid();

    private static string? KeyOf(HttpRequest http)
    {
        var standard = http.Headers[Header];
        var prefixed = http.Headers[PrefixedHeader];
        if (standard.Count + prefixed.Count == 0) return null;

        // The IETF draft puts the key in quotes, which most clients omit.
        var keys = standard.Concat(prefixed).Select(text => text is ['"', .. var quoted, '"'] ? quoted : text).Distinct().ToList();
        return keys is [{ Length: > 0 and <= MaximumLength } key] && !key.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? key
            : throw new BadHttpInput($"{Header} must be given once, with 1 to {MaximumLength} printable ASCII characters, such as a UUID.");
    }

    private async Task<ClientReply> SendAsync(IProtocolMessage request, TimeSpan timeout)
    {
        if (node.Context.Ring is not { } ring) return HttpDoor.WaitingForRing(node);
        if (FirstWriteOf(request) is not { } first) return await send(request, timeout).ConfigureAwait(false);

        var started = node.Context.Time.GetTimestamp();
        var receipt = new IdempotencyReceipt(idempotencyKey, first.Key.Span, HashOf(request));
        var failure = await node.Transactions.CallAsync(engine => receipt.ClaimAsync(engine, timeout), CancellationToken.None)
            .ConfigureAwait(false);
        if (failure is NotEnoughReplicas { CauseCode: not CauseCode.ReadOnlyReplica } few)
            return few with { Cause = $"With {Header}, a write needs a majority of the replicas. {few.Outage}".TrimEnd() };
        if (failure is not null) return failure;

        var remaining = timeout - node.Context.Time.GetElapsedTime(started);
        if (remaining < MinimumTimeout) remaining = MinimumTimeout;
        var stored = receipt.Response;

        // A stored response must not claim that a lease is still held, so the repetition renews it.
        if (request is Acquire acquire && stored is Acquired lease)
            return await send(acquire with { FencingToken = lease.FencingToken }, remaining).ConfigureAwait(false);
        if (stored is not null) return stored;

        var reply = DeferredReply.Expand(await send(Identify(request, receipt, ring), remaining).ConfigureAwait(false));
        if (reply is not LeaseHeld) await CompleteAsync(receipt, reply).ConfigureAwait(false);
        return reply;
    }

    private Task<bool> CompleteAsync(IdempotencyReceipt receipt, ClientReply reply) => node.Transactions.CallAsync(
        async engine =>
        {
            await receipt.CompleteAsync(engine, reply, CompletionTimeout).ConfigureAwait(false);
            return true;
        },
        CancellationToken.None);

    private static WriteRequest? FirstWriteOf(IProtocolMessage request) => request switch
    {
        Transact transaction => transaction.Operations.OfType<WriteRequest>().First(),
        MultiPut batch => batch.Writes.FirstOrDefault(),
        _ => (WriteRequest)request,
    };

    private static IProtocolMessage Identify(IProtocolMessage request, IdempotencyReceipt receipt, Ring ring)
    {
        return request switch
        {
            // Its holder identifies it, and each poll of a waiter is a new write.
            Acquire => request,
            Transact transaction => transaction with { WriteId = receipt.WriteId.AsRetry() },
            MultiPut batch => batch with { Writes = [.. batch.Writes.Select(WithId)] },
            _ => WithId((WriteRequest)request),
        };

        // A strong key may reject a first attempt as certainly not applied, although another request has already sent the write.
        WriteRequest WithId(WriteRequest write) => write with
        {
            WriteId = receipt.WriteId with { IsRetry = !receipt.IsFirst || ring.Conflicts.IsStrong(write.Key.Span) },
        };
    }

    /// <summary>Leaves out what can differ in a repetition: the timeout, and the contexts that a node substitutes for empty ones.</summary>
    private byte[] HashOf(IProtocolMessage request)
    {
        if (request is Transact transaction) return TransactionCodec.HashOf(transaction);
        var stable = request switch
        {
            MultiPut batch => new MultiPut([.. batch.Writes.Select(write => write with { Timeout = null, Context = default })]),
            Acquire acquire => acquire with { Timeout = null, IsWaiting = false },
            WriteRequest write => write with { Timeout = null, Context = hasEmptyContext ? default : write.Context },
            _ => request,
        };
        return SHA256.HashData([.. BitConverter.GetBytes((int)ProtocolCodec.KindOf(stable)), .. ProtocolCodec.Encode(stable), .. body]);
    }
}
