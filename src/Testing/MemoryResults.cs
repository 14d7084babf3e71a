using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The results of the latest strong writes, so that a retry takes effect once and gets its original result.</summary>
internal sealed class MemoryResults
{
    private const int Limit = 65_536;

    private readonly Dictionary<(Token Key, WriteId Write), ClientReply> _results = [];
    private readonly Queue<(Token Key, WriteId Write)> _byAge = new();

    public ClientReply Once(WriteRequest write, Func<WriteRequest, ClientReply> execute)
    {
        if (write.WriteId is not { } id) return execute(write);
        var entry = (Token.Of(write.Key.Span), id.AsFirst());
        if (_results.TryGetValue(entry, out var result)) return result;
        result = execute(write);
        if (result is RequestFailure) return result;
        _results.Add(entry, result);
        _byAge.Enqueue(entry);
        if (_byAge.Count > Limit) _results.Remove(_byAge.Dequeue());
        return result;
    }
}
