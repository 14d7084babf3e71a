namespace AkkaKv.Protocol;

/// <summary>Remembers the keys that their coordinators report as paced, because they have many siblings. Thread-safe.</summary>
/// <remarks>While their requests wait, they must not occupy the limits that clients and nodes apply to all keys together.</remarks>
internal sealed class PacedKeys(TimeProvider time)
{
    /// <summary>A key is paced once a write leaves this many siblings.</summary>
    public const int ManySiblings = 8;

    /// <summary>A key that is only read is paced from this many siblings, at which its writers are warned by default.</summary>
    public const int ManyReadSiblings = 25;

    /// <summary>Contention on more keys is general load, to which the general limits apply.</summary>
    public const int KeyLimit = 32;

    /// <summary>How long a key stays paced after the last sign of it. Longer than a paced request waits.</summary>
    public static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();

    /// <summary>Oldest first. Replaced under the gate, and never modified.</summary>
    private volatile (Token Token, long SeenAt)[] _keys = [];

    public bool IsEmpty => _keys.Length == 0;

    /// <summary>True for a response at which a coordinator begins to pace its key.</summary>
    public static bool BeginsPacing(ClientReply reply) =>
        reply is WriteDone { Siblings: >= ManySiblings } or Found { Versions.Length: >= ManyReadSiblings } or TooManySiblings;

    /// <summary>True if a response shows that its key is paced, or that pacing begins.</summary>
    public static bool IsEvidence(ClientReply reply) => reply.IsPaced || reply is Overloaded { IsForOneKey: true } || BeginsPacing(reply);

    public void Observe(Token token, ClientReply reply)
    {
        if (IsEvidence(reply)) Add(token);
    }

    public bool Contains(Token token)
    {
        if (_keys is [var oldest, ..] && !IsRecent(oldest))
        {
            lock (_gate) _keys = Array.FindAll(_keys, IsRecent);
        }

        foreach (var key in _keys)
        {
            if (key.Token == token) return true;
        }

        return false;
    }

    private void Add(Token token)
    {
        lock (_gate)
        {
            var others = Array.FindAll(_keys, key => key.Token != token && IsRecent(key));
            if (others.Length < KeyLimit) _keys = [.. others, (token, time.GetTimestamp())];
        }
    }

    private bool IsRecent((Token Token, long SeenAt) key) => time.GetElapsedTime(key.SeenAt) < Linger;
}
