namespace AkkaKv.Protocol;

/// <summary>Where a request stands in <see cref="KeyWindows"/>.</summary>
internal enum KeyTurn : byte
{
    /// <summary>Its key is not paced.</summary>
    None,
    Waiting,

    /// <summary>It has a place in its key's window until it ends.</summary>
    Granted,
}

/// <summary>Limits the requests in flight for each of the <see cref="PacedKeys"/>. Further ones wait here. Not thread-safe.</summary>
/// <remarks>
/// They would otherwise wait at the key's coordinator, and meanwhile fill the windows and HTTP connections that all keys share. While
/// writes wait, only one read runs, because each read tends to bring another write with the same context, and so another sibling.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="granted">Receives each waiting request when its turn has come.</param>
internal sealed class KeyWindows(TimeProvider time, Action<PendingRequest> granted)
{
    /// <summary>Applies to a key's reads and to its writes separately.</summary>
    public const int Size = 4;

    private readonly PacedKeys _paced = new(time);

    /// <summary>The keys with a granted request.</summary>
    private readonly Dictionary<Token, KeyQueues> _keys = [];

    /// <summary>The failure for a request whose key has left it too little time; otherwise null.</summary>
    public static Overloaded? RejectionOf(PendingRequest request, long now) =>
        request is { Turn: not KeyTurn.None, IsSent: false, IsUncertain: false } && request.IsLate(now)
            ? Overloaded.Of(OverloadReason.HotKey)
            : null;

    public void OnReply(PendingRequest request, ClientReply reply) => _paced.Observe(request.Token, reply);

    /// <summary>Returns false if a request may be sent now. One that follows an unanswered attempt always may.</summary>
    public bool TryHold(PendingRequest request)
    {
        if (!_paced.Contains(request.Token)) return false;
        if (request.Kind is not (MessageKind.Get or MessageKind.Put or MessageKind.Delete or MessageKind.MergeableUpdate)) return false;
        if (request is not { Turn: KeyTurn.None, IsSent: false, IsUncertain: false, Hedged: null }) return false;

        if (!_keys.ContainsKey(request.Token)) _keys.Add(request.Token, new KeyQueues());
        var key = _keys[request.Token];
        var window = key.WindowOf(request);
        if (key.HasRoom(window))
        {
            window.Grant(request);
            return false;
        }

        request.Turn = KeyTurn.Waiting;
        window.Waiting.Enqueue(request);
        return true;
    }

    public void OnEnded(PendingRequest request)
    {
        var hadPlace = request.Turn == KeyTurn.Granted;
        request.Turn = KeyTurn.None;
        if (!hadPlace) return;

        var key = _keys[request.Token];
        key.WindowOf(request).Granted--;
        Fill(key, key.Writes);
        Fill(key, key.Reads);
        if (key.Reads.Granted + key.Writes.Granted > 0) return;
        Invariant.Assert(key.Reads.Waiting.Count + key.Writes.Waiting.Count == 0);
        _keys.Remove(request.Token);
    }

    private void Fill(KeyQueues key, Window window)
    {
        while (key.HasRoom(window) && window.Waiting.TryDequeue(out var next))
        {
            if (next.Turn != KeyTurn.Waiting) continue;
            window.Grant(next);
            granted(next);
        }
    }

    private sealed class KeyQueues
    {
        public Window Reads { get; } = new();

        public Window Writes { get; } = new();

        public Window WindowOf(PendingRequest request) => request.Kind == MessageKind.Get ? Reads : Writes;

        public bool HasRoom(Window window) => window.Granted < (window == Reads && Writes.Waiting.Count > 0 ? 1 : Size);
    }

    private sealed class Window
    {
        /// <summary>Some may already have ended.</summary>
        public Queue<PendingRequest> Waiting { get; } = new();

        public int Granted { get; set; }

        public void Grant(PendingRequest request)
        {
            request.Turn = KeyTurn.Granted;
            Granted++;
        }
    }
}
