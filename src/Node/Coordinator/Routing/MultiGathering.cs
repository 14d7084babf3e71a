using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the answers to the keys of one <see cref="MultiRequest"/>.</summary>
internal sealed class MultiGathering
{
    private readonly IReadOnlyList<ClientRequest> _requests;
    private readonly ClientReply?[] _replies;

    public MultiGathering(MultiRequest request)
    {
        _requests = request.Requests;
        _replies = new ClientReply?[_requests.Count];
        Missing = _replies.Length;
    }

    /// <summary>Keys that have no answer yet.</summary>
    public int Missing { get; private set; }

    /// <summary>Takes the answer for a key. Only the first one counts.</summary>
    public void Answered(int place, ClientReply reply)
    {
        if (_replies[place] is not null) return;
        _replies[place] = reply;
        Missing--;
    }

    /// <summary>
    /// All answers, in the order of the requests. A value that no longer fits is replaced by its size; smaller ones after it may still fit.
    /// </summary>
    public MultiReply Reply()
    {
        var room = (long)MultiRequest.MaximumBytes;
        var replies = ImmutableArray.CreateBuilder<ClientReply>(_replies.Length);
        for (var place = 0; place < _replies.Length; place++)
        {
            var reply = _replies[place]!;
            var bytes = BytesOf(_requests[place], reply);
            if (bytes > room) reply = new AnswerTooLarge(bytes, MultiRequest.MaximumBytes);
            else room -= bytes;
            replies.Add(reply);
        }

        return new MultiReply(replies.MoveToImmutable());
    }

    /// <summary>
    /// The bytes that an answer adds to the reply, with the contexts and versions around the values, so that the reply fits on a client's lane.
    /// Only answers with values can be large.
    /// </summary>
    private static long BytesOf(ClientRequest request, ClientReply reply) => reply is Found found
        ? MultiRequest.EntryBytes + request.Key.Length + found.Context.Length + 2 * found.Version.Length
            + found.Versions.Sum(version => (long)MultiRequest.EntryBytes + version.Value.Length + 2 * version.Version.Length + 4 * version.ContentType.Length)
        : 0;
}
