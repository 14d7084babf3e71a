using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Counts running requests by key. Not thread-safe.</summary>
internal sealed class RunningRequests
{
    private readonly Dictionary<Token, int> _counts = [];
    private readonly Dictionary<ulong, Token> _byTicket = [];

    public int CountOf(Token token) => _counts.GetValueOrDefault(token);

    public void Begin(ulong ticket, Token token)
    {
        _byTicket.Add(ticket, token);
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, token, out _)++;
    }

    /// <summary>Does nothing unless a request with that ticket has begun.</summary>
    public void End(ulong ticket)
    {
        if (_byTicket.Count == 0 || !_byTicket.Remove(ticket, out var token)) return;
        _counts[token]--;
        if (_counts[token] == 0) _counts.Remove(token);
    }
}
