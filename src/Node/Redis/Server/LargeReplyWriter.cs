namespace AkkaKv.Node;

/// <summary>Encodes one slice of a large reply in each iteration of its loop, so that other connections are served meanwhile.</summary>
/// <remarks>
/// A reply that exceeds a client's output limit is paced: it is encoded only as fast as the client reads, which saves a second copy. Only
/// one reply on a node is paced at a time. The others become ordinary output, which the <see cref="OutputLimiter"/> bounds.
/// </remarks>
internal sealed class LargeReplyWriter
{
    /// <summary>A reply that takes less memory is encoded at once.</summary>
    public const int MinimumBytes = 2 * 1024 * 1024;

    private readonly RedisConnection _connection;
    private readonly ConnectionGroup _group;
    private readonly SlicedReply _reply;
    private readonly Action _onEnded;
    private readonly long _bytes;
    private readonly bool _isPaced;
    private bool _isScheduled;

    /// <param name="connection">Receives the slices.</param>
    /// <param name="group">The connection's group.</param>
    /// <param name="reply">The reply.</param>
    /// <param name="size">The size of the reply.</param>
    /// <param name="onEnded">Called once the reply has been encoded, or the connection has closed.</param>
    public LargeReplyWriter(RedisConnection connection, ConnectionGroup group, RespValue reply, ReplyBudget size, Action onEnded)
    {
        _connection = connection;
        _group = group;
        _reply = new SlicedReply(reply, connection.Session.Protocol);
        _onEnded = onEnded;
        _bytes = size.Bytes;

        var account = group.Server.LargeReplies;
        account.Take(_bytes);
        var isOnlyCandidate = account.Used - _bytes < group.OutputBytesPerClient;
        _isPaced = account.IsShared && size.PayloadBytes >= group.OutputBytesPerClient && isOnlyCandidate;
    }

    /// <summary>Schedules the next slice. Call it to start, and whenever the connection has sent output or has closed.</summary>
    public void Continue()
    {
        if (_isScheduled || (_isPaced && _connection.EncodedBytes >= SlicedReply.SliceBytes)) return;
        _isScheduled = true;
        _group.Loop.PostAfter(0, static writer => ((LargeReplyWriter)writer).WriteSlice(), this);
    }

    private void WriteSlice()
    {
        if (!_connection.IsClosed) _connection.WriteSlice(_reply);
        if (_connection.IsClosed || _reply.IsComplete)
        {
            _group.Server.LargeReplies.Return(_bytes);
            _onEnded();
            return;
        }

        _isScheduled = false;
        Continue();
    }
}
