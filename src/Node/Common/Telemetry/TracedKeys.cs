using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys of the traced requests in flight. Thread-safe.</summary>
/// <remarks>Requests share Paxos rounds and commit steps. Such a step joins the trace of the first request that needs its key.</remarks>
internal sealed class TracedKeys
{
    /// <summary>Bounds the spans of a large transaction.</summary>
    private const int KeysPerRequest = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<Token, TraceParent> _parents = [];
    private volatile bool _isEmpty = true;

    public void Add(IProtocolMessage request, TraceParent parent)
    {
        lock (_gate)
        {
            foreach (var token in TokensOf(request).Take(KeysPerRequest)) _parents.TryAdd(token, parent);
            _isEmpty = _parents.Count == 0;
        }
    }

    public void Remove(IProtocolMessage request, TraceParent parent)
    {
        lock (_gate)
        {
            foreach (var token in TokensOf(request).Take(KeysPerRequest))
            {
                if (_parents.GetValueOrDefault(token) == parent) _parents.Remove(token);
            }

            _isEmpty = _parents.Count == 0;
        }
    }

    /// <summary>Returns null if no key of a step is traced.</summary>
    public TraceParent? ParentOf(IProtocolMessage step)
    {
        if (_isEmpty) return null;
        lock (_gate) return TokensOf(step).Select(_parents.GetValueOrDefault).FirstOrDefault(parent => parent is not null);
    }

    private static IEnumerable<Token> TokensOf(IProtocolMessage request) => RequestKeys.Of(request).Select(key => Token.Of(key.Span));
}
