using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key of <see cref="ReplacedWrites"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Version">The version that the transaction gave it; empty if it deleted the key.</param>
internal readonly record struct ReplacedKey(ReadOnlyMemory<byte> Key, string Version);

/// <summary>The writes of a committed transaction that its keys no longer show. A client or a restore has replaced them.</summary>
/// <param name="Keys">The keys that have another value now.</param>
/// <param name="CommittedAt">When the transaction committed, or its client's time if that was later.</param>
/// <param name="IsBelowRevisionFloor">True if it committed before the latest restore or recovery began, regardless of clocks.</param>
internal sealed record ReplacedWrites(IReadOnlyList<ReplacedKey> Keys, DateTimeOffset CommittedAt, bool IsBelowRevisionFloor)
{
    /// <summary>True if one of the keys holds a collection or siblings, which a restore may write without its write ID.</summary>
    public bool HasComplexValue { get; init; }

    /// <summary>The keys whose values differ from those that the transaction left.</summary>
    public static List<ReplacedKey> FindKeys(Transact request, Transacted result, ITransactionKeys keys) =>
    [
        .. request.Operations.Zip(result.Results, (operation, outcome) => (Operation: operation, Outcome: outcome))
            .Where(step => step.Operation is WriteRequest)
            .GroupBy(step => step.Operation.Key, KeyComparer.Instance)
            .Select(steps => steps.Last())
            .Where(last => !IsVisible(last.Operation, last.Outcome, keys.Read(last.Operation.Key).Value))
            .Select(last => new ReplacedKey(last.Operation.Key, last.Outcome.Version)),
    ];

    private static bool IsVisible(ClientRequest write, OperationResult outcome, StoredValue? current)
    {
        if (current is null) return !outcome.Exists;
        return write switch
        {
            Put put => current.Bytes.Span.SequenceEqual(put.Value.Span),
            Add => current.Bytes.Span.SequenceEqual(outcome.Value.Span),
            _ => false,
        };
    }
}
