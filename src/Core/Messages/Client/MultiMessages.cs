using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Several requests in one message, sent to <c>/user/kv</c> on any node. The response is a <see cref="MultiReply"/> with one reply per
/// request, in the same order, or a single <see cref="RequestFailure"/> if the whole message is rejected.
/// </summary>
/// <remarks>
/// The requests are independent and not atomic: some may succeed while others fail, and other clients may see some writes before the rest.
/// The limits are <see cref="MaximumEntries"/> and <see cref="MaximumBytes"/>.
/// </remarks>
public abstract record MultiRequest : IClientRequest
{
    /// <summary>The maximum number of requests in one message.</summary>
    public const int MaximumEntries = 1000;

    /// <summary>The maximum message size: all keys, values, contexts and strings, plus <see cref="EntryBytes"/> per request.</summary>
    public const int MaximumBytes = 4 * 1024 * 1024;

    /// <summary>The fixed overhead in bytes that each request adds to the message size.</summary>
    public const int EntryBytes = 64;

    /// <summary>
    /// The timeout for requests that do not set their own, at most 60 s; null for the node's default.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The requests.</summary>
    public abstract IReadOnlyList<ClientRequest> Requests { get; }

    /// <summary>Validates the message as a whole. Returns the failure, or null if the message is valid.</summary>
    public RequestFailure? Fault()
    {
        if (Requests.Count > MaximumEntries) return new TooManyEntries(Requests.Count, MaximumEntries);
        var bytes = Requests.Sum(BytesOf);
        if (bytes > MaximumBytes) return new RequestTooLarge(bytes, MaximumBytes);
        var written = new HashSet<string>(StringComparer.Ordinal);
        return Requests.Any(request => request is WriteRequest && !written.Add(Convert.ToBase64String(request.Key.Span)))
            ? new BadRequest("The request writes the same key twice, and its writes are unordered. Send them in separate requests.")
            : null;
    }

    /// <summary>The size of a request as counted toward <see cref="MaximumBytes"/>.</summary>
    internal static long BytesOf(ClientRequest request) => EntryBytes + request.Key.Length + request.Context.Length + request switch
    {
        Put put => (long)put.Value.Length + 4 * put.ContentType.Length + 4 * put.Condition.Text.Length,
        MergeableUpdate update => update.Bytes,
        WriteRequest write => 4 * write.Condition.Text.Length,
        _ => 0,
    };
}

/// <summary>Reads several keys.</summary>
/// <param name="Gets">At most <see cref="MultiRequest.MaximumEntries"/>; keys may repeat.</param>
public sealed record MultiGet(ImmutableArray<Get> Gets) : MultiRequest
{
    /// <inheritdoc/>
    public override IReadOnlyList<ClientRequest> Requests => Gets;
}

/// <summary>Puts and deletes several keys. Not a transaction: see <see cref="MultiRequest"/>.</summary>
/// <param name="Writes">Puts and deletes with distinct keys; at most <see cref="MultiRequest.MaximumEntries"/>.</param>
public sealed record MultiPut(ImmutableArray<WriteRequest> Writes) : MultiRequest
{
    /// <inheritdoc/>
    public override IReadOnlyList<ClientRequest> Requests => Writes;
}

/// <summary>The response to a <see cref="MultiRequest"/>.</summary>
/// <param name="Replies">
/// The reply to each request, in order, including failures. A value that would push the total size of keys and values over
/// <see cref="MultiRequest.MaximumBytes"/> is replaced by <see cref="AnswerTooLarge"/>.
/// </param>
public sealed record MultiReply(ImmutableArray<ClientReply> Replies) : ClientReply
{
    /// <summary>The number of requests that failed.</summary>
    public int Failures => Replies.Count(reply => reply is RequestFailure);

    /// <summary>Formats the response for logs, without values.</summary>
    public override string ToString() => $"{nameof(MultiReply)} {{ {Replies.Length} replies, {Failures} failures }}";
}
