using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The results of the latest strong writes, so that a retry takes effect once and gets its original result.</summary>
internal sealed class MemoryResults
{
    private const int Limit = 65_536;

    private readonly Dictionary<(Token Key, WriteId Write), ClientReply> _results = [];
    private readonly Queue<(Token Key, WriteId Write)> _byAge = new();

    public ClientReply Once(WriteRequest write, Func<WriteRequest, ClientReply> execute) =>
        Once(write, Token.Of(write.Key.Span), write.WriteId, execute);

    public ClientReply Once(Transact transaction, Func<Transact, ClientReply> execute) =>
        Once(transaction, default, transaction.IsReadOnly ? null : transaction.WriteId, execute);

    private ClientReply Once<T>(T write, Token key, WriteId? writeId, Func<T, ClientReply> execute)
    {
        if (writeId is not { } id) return execute(write);
        var entry = (key, id.AsFirst());
        if (_results.TryGetValue(entry, out var result)) return result;
        result = execute(write);
        if (result is RequestFailure) return result;
        _results.Add(entry, result);
        _byAge.Enqueue(entry);
        if (_byAge.Count > Limit) _results.Remove(_byAge.Dequeue());
        return result;
    }
}
