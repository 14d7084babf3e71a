using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the per-key responses of one <see cref="MultiRequest"/>.</summary>
internal sealed class MultiResponses
{
    private readonly IReadOnlyList<ClientRequest> _requests;
    private readonly ClientReply?[] _replies;

    public MultiResponses(MultiRequest request)
    {
        _requests = request.Requests;
        _replies = new ClientReply?[_requests.Count];
        Missing = _replies.Length;
    }

    /// <summary>The number of keys without a response.</summary>
    public int Missing { get; private set; }

    /// <summary>Records the response for a key. Only the first one counts.</summary>
    public void Add(int index, ClientReply reply)
    {
        if (_replies[index] is not null) return;
        _replies[index] = reply;
        Missing--;
    }

    /// <summary>
    /// All responses, in request order. A value that does not fit is replaced by its size; smaller ones after it may still fit.
    /// </summary>
    public MultiReply Reply()
    {
        var remaining = (long)MultiRequest.MaximumBytes;
        var replies = ImmutableArray.CreateBuilder<ClientReply>(_replies.Length);
        for (var index = 0; index < _replies.Length; index++)
        {
            var reply = _replies[index]!;
            var bytes = BytesOf(_requests[index], reply);
            if (bytes > remaining) reply = new AnswerTooLarge(bytes, MultiRequest.MaximumBytes);
            else remaining -= bytes;
            replies.Add(reply);
        }

        return new MultiReply(replies.MoveToImmutable());
    }

    /// <summary>An upper bound on a response's encoded size, including its context and versions. Only values can be large.</summary>
    private static long BytesOf(ClientRequest request, ClientReply reply) => reply is Found found
        ? MultiRequest.EntryBytes + request.Key.Length + found.Context.Length + 2 * found.Version.Length
            + found.Versions.Sum(version =>
                (long)MultiRequest.EntryBytes + version.Value.Length + 2 * version.Version.Length + 4 * version.ContentType.Length)
        : 0;
}
