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
        ClientRequest one => BeginAsync<ClientReply>(one, throws: false, cancellationToken, span)!,
        MultiRequest several => SendAllAsync(several, cancellationToken),
        Transact { WriteId: null, IsReadOnly: false } transaction => TransactWithNewIdAsync(transaction, cancellationToken),
        Transact transaction => TransactAsync(transaction, span, cancellationToken),
        IOrderedListing list => ListAsync(list, span, cancellationToken),
        Scan scan => loop.SendAsync<ClientReply>(
            MessageKind.Scan, ProtocolCodec.Encode(scan), StartTokenOf(scan), scan.Timeout, throws: false, cancellationToken, span)!,
        Declare declare => DeclareAsync(declare, span, cancellationToken),
        null => throw new ArgumentNullException(nameof(request)),
        _ => throw new ArgumentException($"A client cannot send a {request.GetType().Name}.", nameof(request)),
    };

    /// <summary>Sends a request for one key.</summary>
    /// <typeparam name="T">The reply that the caller expects; any other reply that is not a failure becomes null.</typeparam>
    /// <param name="request">The request.</param>
    /// <param name="throws">True to throw failures, false to return them.</param>
    /// <param name="cancellationToken">Stops the wait, not the request.</param>
    /// <param name="span">Tagged with the responding node; null if tracing is off.</param>
    public Task<T?> BeginAsync<T>(ClientRequest request, bool throws, CancellationToken cancellationToken, Activity? span = null)
        where T : ClientReply
    {
        if (request.Key.Length is 0 or > KeyLimits.MaximumBytes)
            return ClientLoop.Failed<T>(new KeyTooLarge(request.Key.Length, KeyLimits.MaximumBytes), throws);
        var token = Token.Of(request.Key.Span);
        if (_isPinned) request = request with { IsPinned = true };
        (WriterPool Pool, WriteId Id)? writer = null;
        if (request is WriteRequest { WriteId: null } write)
        {
            writer = (_writers, _writers.Take(token));
            request = write with { WriteId = writer.Value.Id };
        }

        var age = request is WriteRequest retry ? WriteRetries.AgeOf(retry, TimeProvider.System) : 0;
        return loop.SendAsync<T>(
            ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request), token, request.Timeout, throws, cancellationToken, span, writer,
            ageMilliseconds: age);
    }

    /// <summary>The fast path for a put without options. Throws on failure.</summary>
    public Task<Written> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (!HasFastPath(key)) return BeginAsync<Written>(new Put(key, value), throws: true, cancellationToken)!;
        var token = Token.Of(key.Span);
        var id = _writers.Take(token);
        var body = RequestEncoder.Put(key.Span, value.Span, id);
        return loop.SendAsync<Written>(MessageKind.Put, body, token, null, throws: true, cancellationToken, writer: (_writers, id))!;
    }

    /// <summary>The fast path for a get without options. Throws on failure, and returns null if the key has no value.</summary>
    public Task<Found?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) => HasFastPath(key)
        ? loop.SendAsync<Found>(MessageKind.Get, RequestEncoder.Get(key.Span), Token.Of(key.Span), null, throws: true, cancellationToken)
        : BeginAsync<Found>(new Get(key), throws: true, cancellationToken);

    private bool HasFastPath(ReadOnlyMemory<byte> key) => !_isPinned && key.Length is > 0 and <= KeyLimits.MaximumBytes;

    /// <summary>The token at which the page starts. A cursor is a row key, which begins with a token.</summary>
    private static Token StartTokenOf(Scan scan) =>
        BinaryPrimitives.TryReadUInt64BigEndian(scan.Cursor.Span, out var token) ? new Token(token) : default;

    /// <summary>Any node can coordinate a listing, so a random token spreads the load.</summary>
    private async Task<ClientReply> ListAsync(IOrderedListing list, Activity? span, CancellationToken cancellationToken)
    {
        var query = list as QueryIndex;
        if (query?.Validate() is { } invalid) return invalid;
        var kind = ProtocolCodec.KindOf(list);
        var token = new Token((ulong)Random.Shared.NextInt64() << 1);
        var reply = await loop.SendAsync<ClientReply>(
            kind, ProtocolCodec.Encode(list), token, list.Timeout, throws: false, cancellationToken, span)
            .ConfigureAwait(false);
        return LegacyErrors.IsUnknownKind(reply, kind)
            ? new IndexNotReady("the node that received the request runs an older release") { Index = query?.Index }
            : reply!;
    }

    /// <summary>During an upgrade, a retry with another random token finds a node that supports the request.</summary>
    private async Task<ClientReply> DeclareAsync(Declare request, Activity? span, CancellationToken cancellationToken)
    {
        var token = new Token((ulong)Random.Shared.NextInt64() << 1);
        var reply = await loop.SendAsync<ClientReply>(
            MessageKind.Declare, ProtocolCodec.Encode(request), token, request.Timeout, throws: false, cancellationToken, span)
            .ConfigureAwait(false);
        return LegacyErrors.IsUnknownKind(reply, MessageKind.Declare)
            ? new NotReady("it runs an older release, which cannot check declarations")
            : reply!;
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
        var reply = await loop.SendAsync(request, token, span, cancellationToken).ConfigureAwait(false);
        return LegacyErrors.IsUnknownKind(reply, MessageKind.Transact)
            ? new BadRequest("The node that received the request runs a release without transactions. Upgrade every node.")
            : reply!;
    }

    private async Task<ClientReply> SendAllAsync(MultiRequest several, CancellationToken cancellationToken)
    {
        if (several.Fault() is { } error) return error;
        var replies = several.Requests.Select(request => BeginAsync<ClientReply>(
            request.Timeout is null && several.Timeout is not null ? request with { Timeout = several.Timeout } : request,
            throws: false,
            cancellationToken));
        return new MultiReply(ImmutableArray.Create(await Task.WhenAll(replies).ConfigureAwait(false))!);
    }
}
