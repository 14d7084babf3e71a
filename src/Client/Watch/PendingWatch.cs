using System.Threading.Channels;

namespace AkkaKv.Protocol;

/// <summary>One attempt of a watch. <see cref="ClientWatches"/> owns its state, and the consumer reads <see cref="Replies"/>.</summary>
/// <param name="body">The encoded <see cref="WatchKeys"/>.</param>
/// <param name="token">Selects the node.</param>
/// <param name="previous">The link of the previous attempt, which is the last choice; null for the first attempt.</param>
internal sealed class PendingWatch(byte[] body, Token token, NodeLink? previous)
{
    private readonly Channel<ClientReply> _replies = Channel.CreateUnbounded<ClientReply>(new() { SingleReader = true });

    public byte[] Body { get; } = body;

    public Token Token { get; } = token;

    /// <summary>
    /// Holds at most one batch and one failure. It is completed without a reply if <see cref="Link"/> is an HTTP endpoint, from which the
    /// consumer then reads the watch itself.
    /// </summary>
    public ChannelReader<ClientReply> Replies => _replies.Reader;

    public NodeLink? Link { get; set; } = previous;

    /// <summary>The cluster that an attempt over HTTP must reach.</summary>
    public Guid? ClusterId { get; set; }

    /// <summary>The request number on the lane; 0 while the attempt waits for a link.</summary>
    public ulong Number { get; set; }

    /// <summary>Since when the attempt has waited for a link or a reply, in monotonic milliseconds.</summary>
    public long WaitingSince { get; set; }

    /// <summary>True if the node may send a reply.</summary>
    public bool IsReplyDue { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Thread-safe.</summary>
    public void Deliver(ClientReply reply) => _replies.Writer.TryWrite(reply);

    public void HandOverToHttp() => _replies.Writer.TryComplete();
}
