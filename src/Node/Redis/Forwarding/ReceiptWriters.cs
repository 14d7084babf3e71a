using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The writers of one <see cref="ForwardingQueue"/>. A request's receipt has the same owners as one of its keys.</summary>
internal sealed class ReceiptWriters(TransactionEnvironment environment)
{
    private const int WriterLimit = 64;

    private readonly Dictionary<int, NodeWriter> _byOwnerSet = [];
    private OwnerSets? _sets;

    /// <summary>Returns an ID whose source names the receipt. The outcome of the previous request must be known.</summary>
    /// <param name="keys">The request's keys; at least one.</param>
    public WriteId Next(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        var sets = environment.Cluster.Ring!.OwnerSets;
        if (sets != _sets || _byOwnerSet.Count > WriterLimit) _byOwnerSet.Clear();
        _sets = sets;
        var writer = keys.Select(key => _byOwnerSet.GetValueOrDefault(sets.Of(key))).FirstOrDefault(found => found is not null);
        return (writer ?? Add(sets, sets.Of(keys.First()))).Next().StoredForm;
    }

    private NodeWriter Add(OwnerSets sets, int wanted)
    {
        var writer = new NodeWriter(environment.Cluster.Time, NewId);
        _byOwnerSet.Add(wanted, writer);
        return writer;

        Guid NewId() => KeySearch.FindId(TransactionKeys.ReceiptPrefix.Span, environment.NewId(), token => sets.Of(token) == wanted);
    }
}
