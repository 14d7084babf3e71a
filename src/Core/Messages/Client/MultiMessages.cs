using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Several requests in one message, sent to <c>/user/kv</c> of any node. Answered by a <see cref="MultiReply"/> with one reply for each request, in
/// the same order, or by one <see cref="RequestFailure"/> if the message as a whole is refused.
/// </summary>
/// <remarks>
/// Each request is executed as if it had been sent alone: some may succeed and others fail, at different times, and other clients may see some of the
/// writes before the rest. Bounds: <see cref="MaximumEntries"/> and <see cref="MaximumBytes"/>.
/// </remarks>
public abstract record MultiRequest : IClientRequest
{
    /// <summary>Most requests in one message.</summary>
    public const int MaximumEntries = 1000;

    /// <summary>Most bytes of a message: its keys, values, contexts and texts, plus <see cref="EntryBytes"/> for each request.</summary>
    public const int MaximumBytes = 4 * 1024 * 1024;

    /// <summary>Bytes that each request counts in addition to its content.</summary>
    public const int EntryBytes = 64;

    /// <summary>
    /// For requests without a timeout of their own: how long to wait before the node answers <see cref="RequestTimeout"/>; null for the node's
    /// default, at most 60 s.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The requests.</summary>
    public abstract IReadOnlyList<ClientRequest> Requests { get; }

    /// <summary>The failure if the message as a whole is invalid, else null.</summary>
    public RequestFailure? Fault()
    {
        if (Requests.Count > MaximumEntries) return new TooManyEntries(Requests.Count, MaximumEntries);
        var bytes = Requests.Sum(BytesOf);
        if (bytes > MaximumBytes) return new RequestTooLarge(bytes, MaximumBytes);
        var written = new HashSet<string>(StringComparer.Ordinal);
        return Requests.Any(request => request is WriteRequest && !written.Add(Convert.ToBase64String(request.Key.Span)))
            ? new BadRequest("A key occurs twice among the writes, which are executed in no particular order. Send its writes one after the other.")
            : null;
    }

    /// <summary>What a request counts towards <see cref="MaximumBytes"/>.</summary>
    internal static long BytesOf(ClientRequest request) => EntryBytes + request.Key.Length + request.Context.Length + request switch
    {
        Put put => (long)put.Value.Length + 4 * put.ContentType.Length + 4 * put.Condition.Text.Length,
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
/// <param name="Writes">At most <see cref="MultiRequest.MaximumEntries"/> of <see cref="Put"/> and <see cref="Delete"/>, with distinct keys.</param>
public sealed record MultiPut(ImmutableArray<WriteRequest> Writes) : MultiRequest
{
    /// <inheritdoc/>
    public override IReadOnlyList<ClientRequest> Requests => Writes;
}

/// <summary>The answers to a <see cref="MultiRequest"/>.</summary>
/// <param name="Replies">
/// The reply to each request, in order, failures included. <see cref="AnswerTooLarge"/> for a value that exceeds the limit of the whole answer
/// (<see cref="MultiRequest.MaximumBytes"/> of keys and values together).
/// </param>
public sealed record MultiReply(ImmutableArray<ClientReply> Replies) : ClientReply
{
    /// <summary>The number of requests that failed.</summary>
    public int Failures => Replies.Count(reply => reply is RequestFailure);

    /// <summary>Text for logs, without values.</summary>
    public override string ToString() => $"{nameof(MultiReply)} {{ {Replies.Length} replies, {Failures} failures }}";
}
