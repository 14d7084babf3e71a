using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>Encodes a client's requests and submits them to its <see cref="ClientLoop"/>, each with its key's token.</summary>
/// <remarks>
/// A multi-key request is split: each key is sent to its own owner and retried independently. Lanes pack requests for the same node into
/// one frame, so no node has to forward anything.
/// </remarks>
internal sealed class RequestSender(ClientLoop loop, ClientSettings settings)
{
    private readonly bool _isPinned = !settings.AllowsDataCenterFailover;
    private readonly WriterPool _writers = new(new WriteIdSource());
    private TransactionSender? _transactions;

    /// <summary>Sends any request, and records telemetry if there is a listener. Failures are returned as replies.</summary>
    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken) =>
        ClientTelemetry.IsListening && request is not null
            ? ClientTelemetry.MeasureAsync(request, span => SendAsync(request, span, cancellationToken))
            : SendAsync(request, null, cancellationToken);

    private Task<ClientReply> SendAsync(IClientRequest? request, Activity? span, CancellationToken cancellationToken) => request switch
    {
        ClientRequest one => SendOneAsync(one, span, cancellationToken),
        MultiRequest several => SendAllAsync(several, cancellationToken),
        Transact { WriteId: null, IsReadOnly: false } transaction => TransactWithNewIdAsync(transaction, cancellationToken),
        Transact transaction => TransactAsync(transaction, span, cancellationToken),
        IOrderedListing list => ListAsync(list, span, cancellationToken),
        Scan scan => loop.SendAsync(
            MessageKind.Scan, ProtocolCodec.Encode(scan), StartTokenOf(scan), scan.Timeout, cancellationToken, span),
        Declare declare => loop.SendAsync(
            MessageKind.Declare, ProtocolCodec.Encode(declare), RandomToken(), declare.Timeout, cancellationToken, span),
        null => throw new ArgumentNullException(nameof(request)),
        _ => throw new ArgumentException($"A client cannot send a {request.GetType().Name}.", nameof(request)),
    };

    private Task<ClientReply> SendOneAsync(ClientRequest request, Activity? span, CancellationToken cancellationToken)
    {
        if (request.Key.Length is 0 or > KeyLimits.MaximumBytes)
            return Task.FromResult<ClientReply>(new KeyTooLarge(request.Key.Length, KeyLimits.MaximumBytes));
        var token = Token.Of(request.Key.Span);
        if (_isPinned) request = request with { IsPinned = true };
        (WriterPool Pool, WriteId Id)? writer = null;
        if (request is WriteRequest { WriteId: null } write)
        {
            writer = (_writers, _writers.Take(token));
            request = write with { WriteId = writer.Value.Id };
        }

        var age = request is WriteRequest retry ? WriteRetries.AgeOf(retry, TimeProvider.System) : 0;
        return loop.SendAsync(
            ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request), token, request.Timeout, cancellationToken, span, writer,
            ageMilliseconds: age);
    }

    /// <summary>The token at which the page starts. A cursor is a row key, which begins with a token.</summary>
    private static Token StartTokenOf(Scan scan) =>
        BinaryPrimitives.TryReadUInt64BigEndian(scan.Cursor.Span, out var token) ? new Token(token) : default;

    /// <summary>Spreads the requests that any node can coordinate.</summary>
    private static Token RandomToken() => new((ulong)Random.Shared.NextInt64() << 1);

    private async Task<ClientReply> ListAsync(IOrderedListing list, Activity? span, CancellationToken cancellationToken)
    {
        if ((list as QueryIndex)?.Validate() is { } invalid) return invalid;
        var body = ProtocolCodec.Encode(list);
        return await loop.SendAsync(ProtocolCodec.KindOf(list), body, RandomToken(), list.Timeout, cancellationToken, span)
            .ConfigureAwait(false);
    }

    private async Task<ClientReply> TransactWithNewIdAsync(Transact request, CancellationToken cancellationToken)
    {
        var sender = LazyInitializer.EnsureInitialized(ref _transactions, () => new((sent, token) => TransactAsync(sent, null, token)));
        return (await sender.SendAsync(request, cancellationToken).ConfigureAwait(false)).Reply;
    }

    private async Task<ClientReply> TransactAsync(Transact request, Activity? span, CancellationToken cancellationToken)
    {
        if (TransactionLimits.Validate(request, Transact.MaximumBytes) is { } invalid) return invalid;
        // Both requests of a reservation must reach the same node.
        var token = Token.Of(request.Reservation == Guid.Empty ? request.Keys.FirstOrDefault().Span : request.Reservation.ToByteArray());
        return await loop.SendAsync(request, token, span, cancellationToken).ConfigureAwait(false);
    }

    private async Task<ClientReply> SendAllAsync(MultiRequest several, CancellationToken cancellationToken)
    {
        if (several.Fault() is { } error) return error;
        var replies = several.Requests.Select(request => SendOneAsync(
            request.Timeout is null && several.Timeout is not null ? request with { Timeout = several.Timeout } : request,
            span: null,
            cancellationToken));
        return new MultiReply(ImmutableArray.Create(await Task.WhenAll(replies).ConfigureAwait(false)));
    }
}
