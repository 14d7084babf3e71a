using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Reads all pages of one query from random nodes. Every row must match, the rows must be in the order of term and key, and no promised
/// term of a key that was not written meanwhile may be missing.
/// </summary>
internal sealed class ModelQuery(Simulation simulation, QueryIndex query, IReadOnlyList<QueriedKey> keys)
{
    private static readonly Comparer<(ModelTerm Term, string Key)> Order = Comparer<(ModelTerm Term, string Key)>.Create((left, right) =>
        ModelTerm.Compare(left.Term, right.Term) is not 0 and var order ? order : string.CompareOrdinal(left.Key, right.Key));

    private readonly List<(QueriedKey Key, int Writes, IReadOnlyList<ModelTerm> Terms)> _promised =
        [.. keys.Select(key => (key, key.Writes, key.Promised))];

    private readonly List<ScanRow> _rows = [];
    private int _failures;
    private bool _isIncomplete;

    /// <summary>True once the last page has been checked.</summary>
    public bool IsDone { get; private set; }

    public RequestFailure? Failure { get; private set; }

    private string? Property => query.Index == QueryRun.WholeIndex ? null : "v";

    public void Begin() => RequestPage(default);

    /// <summary>Returns null if the rows are exactly those of a store.</summary>
    public SimulationFault? DifferenceFrom(IEnumerable<ScanRow> store)
    {
        var expected = store.Where(row => IsCovered(Text(row.Key))).SelectMany(EntriesOf).Order(Order).Select(entry => entry.Key).ToList();
        if (expected.Count > 0) simulation.Checker.Cover("queried at rest");
        return _rows.Select(row => Text(row.Key)).SequenceEqual(expected) ? null : Fault($"should have returned {string.Join(' ', expected)}");
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private bool IsCovered(string key) => Property is not null || key.StartsWith("whole/", StringComparison.Ordinal);

    private void RequestPage(ReadOnlyMemory<byte> cursor)
    {
        if (simulation.Chance.OneOf(simulation.Members) is not { IsUp: true, IsPaused: false } node) return;
        node.Coordinate(query with { Cursor = cursor }, remainingMilliseconds: 1_000, reply => simulation.Events.After(100, () =>
        {
            if (reply is KeyPage page) OnPage(page);
            else OnFailure((RequestFailure)reply, cursor);
        }));
    }

    private void OnFailure(RequestFailure failure, ReadOnlyMemory<byte> cursor)
    {
        simulation.Checker.Cover($"query failed: {failure.GetType().Name}");
        if (++_failures < 3) RequestPage(cursor);
        else Failure = failure;
    }

    private void OnPage(KeyPage page)
    {
        _rows.AddRange(page.Rows);
        _isIncomplete |= page.IsIncomplete;
        if (page.Rows.Length > query.Limit) throw Fault("returned too many rows");
        if (page.IsIncomplete && !query.AllowIncomplete) throw Fault("returned an incomplete page");
        if (!page.Next.IsEmpty)
        {
            RequestPage(page.Next);
            return;
        }

        CheckOrder();
        if (_isIncomplete) simulation.Checker.Cover("incomplete query");
        else CheckPromises();
        IsDone = true;
    }

    private IEnumerable<(ModelTerm Term, string Key)> EntriesOf(ScanRow row) => row.Row.Versions
        .Where(version => !version.IsDeleted)
        .SelectMany(version => ModelTerm.In(Text(version.Value), Property))
        .Where(term => term.Matches(query))
        .Select(term => (term.Ordered, Text(row.Key)))
        .Distinct();

    /// <summary>Rows do not name their terms, so each row takes its lowest matching one that follows the previous row's.</summary>
    private void CheckOrder()
    {
        (ModelTerm Term, string Key) previous = (new ModelTerm(-1, 0), "");
        foreach (var row in _rows)
        {
            var later = EntriesOf(row).Where(entry => Order.Compare(entry, previous) > 0).ToList();
            if (later.Count == 0 || !IsCovered(Text(row.Key))) throw Fault($"returned {Text(row.Key)}, which does not match or is out of order");
            previous = later.Min(Order);
            if (row.Row.Versions.Length > 1) simulation.Checker.Cover("siblings found");
        }
    }

    private void CheckPromises()
    {
        foreach (var (key, _, terms) in _promised.Where(promise => promise.Key.Writes == promise.Writes && IsCovered(promise.Key.Name)))
        {
            if (Property is not null && key.Name.StartsWith("whole/", StringComparison.Ordinal)) continue;
            var expected = terms.Where(term => term.Matches(query)).DistinctBy(term => term.Ordered).Count();
            if (_rows.Count(row => Text(row.Key) == key.Name) < expected) throw Fault($"missed an acknowledged value of {key.Name}");
            if (expected == 0) continue;
            simulation.Checker.Cover($"found {string.Concat(key.Name.Where(character => !char.IsDigit(character)))}");
            if (terms.Count > FieldIndex.MaximumTerms) simulation.Checker.Cover("found a value past the limit");
            if (simulation.Ring.IsMoving) simulation.Checker.Cover("found during a move");
            if (simulation.Nodes.Any(node => !node.IsUp)) simulation.Checker.Cover("found with a node down");
        }
    }

    private SimulationFault Fault(string what) => new(
        $"The query of {query.Index} for {query.EqualTo} [{query.From}, {query.Until}) {what}. "
        + $"Its rows were: {string.Join(' ', _rows.Select(row => Text(row.Key)).Take(30))}.");
}
