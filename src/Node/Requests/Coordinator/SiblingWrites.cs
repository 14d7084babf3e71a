using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Counts each key's running writes that may add a sibling. Not thread-safe.</summary>
internal sealed class SiblingWrites
{
    private readonly Dictionary<Token, int> _counts = [];
    private readonly Dictionary<ulong, Token> _byTicket = [];

    /// <summary>True if a write keeps the versions that its client has not read.</summary>
    public static bool MayAddSibling(WriteRequest write, Ring ring)
    {
        var key = write.Key.Span;
        if (write.Condition.Kind != WriteConditionKind.None || ring.Conflicts.IsStrong(key)) return false;
        var policy = ring.Conflicts.Of(key);
        return policy == ConflictPolicy.KeepConcurrent || (policy != ConflictPolicy.LastWriteWins && !write.Context.IsEmpty);
    }

    public int CountOf(Token token) => _counts.GetValueOrDefault(token);

    public void Begin(ulong ticket, Token token)
    {
        _byTicket.Add(ticket, token);
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, token, out _)++;
    }

    /// <summary>Does nothing unless a write with that ticket has begun.</summary>
    public void End(ulong ticket)
    {
        if (_byTicket.Count == 0 || !_byTicket.Remove(ticket, out var token)) return;
        _counts[token]--;
        if (_counts[token] == 0) _counts.Remove(token);
    }
}
