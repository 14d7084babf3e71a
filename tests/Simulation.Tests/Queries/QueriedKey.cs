using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Writes one key, one request at a time, and knows from the responses alone which terms a query must find.</summary>
/// <remarks>The end of the name selects the workload. Sets and counters are indexed as a whole, and other values by <c>v</c>.</remarks>
internal sealed class QueriedKey(Simulation simulation, string name)
{
    /// <summary>Values with the longer TTL do not expire within this time.</summary>
    private const long PromiseMicroseconds = 20 * 60 * 1_000_000L;

    private static readonly string LongText = new('x', 260);

    private List<ModelTerm> _acknowledged = [];
    private long _sum;
    private bool _isBusy;

    /// <summary>True after a write with an unknown result, which may take effect at any later time.</summary>
    private bool _isUncertain;

    public static IReadOnlyList<string> Numbers { get; } = ["-2", "-1.5", "0", "-0.0", "1", "1.0", "10e-1", "2", "3", "10", "1e1", "2000"];

    public static IReadOnlyList<string> Strings { get; } = ["\"\"", "\"a\"", "\"ab\"", "\"1\"", $"\"{LongText}a\"", $"\"{LongText}b\""];

    public string Name => name;

    public bool IsStrong => name.StartsWith("strong", StringComparison.Ordinal);

    /// <summary>The number of writes that have been sent.</summary>
    public int Writes { get; private set; }

    /// <summary>The terms that the key has until its next write.</summary>
    public IReadOnlyList<ModelTerm> Promised => _isBusy || _isUncertain || simulation.Events.Now > PromiseMicroseconds ? [] : _acknowledged;

    private Chance Chance => simulation.Chance;

    public void Write()
    {
        if (_isBusy) return;
        var (request, terms) = NextWrite();
        var isStrict = Chance.Of(0.85);
        var level = simulation.Ring.Document.DataCenters.IsEmpty || IsStrong ? Consistency.Default : Consistency.EachQuorum;
        var end = Begin(terms, isStrict || IsStrong);
        var call = new Call { Request = request with { IsStrict = isStrict, W = level } };
        simulation.Submit(Chance.OneOf(simulation.Members), call, reply => end(reply is WriteDone));
    }

    /// <summary>Puts values into this strong key and another in one transaction.</summary>
    public void WriteWith(QueriedKey other, SimNode node)
    {
        if (_isBusy || other._isBusy || other == this) return;
        var (own, others) = (NewValue(), NewValue());
        var ends = Begin(ModelTerm.In(own, "v"), isPromised: true) + other.Begin(ModelTerm.In(others, "v"), isPromised: true);
        var request = new Transact([], [new Put(name, own), new Put(other.Name, others)]);
        _ = RunAsync();

        async Task RunAsync() => ends(await node.Transactions.Handler.RunAsync(request, TimeSpan.FromSeconds(1)) is Transacted);
    }

    /// <returns>The callback that takes true if the write has succeeded.</returns>
    private Action<bool> Begin(List<ModelTerm> terms, bool isPromised)
    {
        _isBusy = true;
        Writes++;
        return isDone =>
        {
            // A later update need not see one that only fallback nodes have.
            _isUncertain |= !isDone || (!isPromised && name.StartsWith("whole/", StringComparison.Ordinal));
            _acknowledged = isPromised ? terms : [];

            // The next write gets a later timestamp.
            simulation.Events.After(2_000, () => _isBusy = false);
        };
    }

    private (WriteRequest Request, List<ModelTerm> Terms) NextWrite()
    {
        if (name.EndsWith("counter", StringComparison.Ordinal))
        {
            var amount = Chance.OneOf([1, 1, 2, -1]);
            _sum += amount;
            return (new UpdateCounter(name, amount), [new ModelTerm(1, _sum)]);
        }

        if (name.EndsWith("set", StringComparison.Ordinal))
        {
            var member = ModelTerm.In(Chance.OneOf(Strings))[0];
            return Chance.Of(0.7)
                ? (new UpdateSet(name) { Add = [member.Text] }, [.. _acknowledged, member])
                : (new UpdateSet(name) { Remove = [member.Text] }, _acknowledged.FindAll(term => term != member));
        }

        if (name.EndsWith("map", StringComparison.Ordinal))
        {
            var field = NewField();
            return (new UpdateMap(name) { Put = [new MapField("v", field)] }, ModelTerm.In(field));
        }

        if (Chance.Of(0.1)) return (new Delete(name), []);
        var value = NewValue();
        var isBrief = Chance.Of(0.1);
        var timeToLive = isBrief ? TimeSpan.FromMilliseconds(Chance.Between(20, 500)) : TimeSpan.FromMinutes(30);
        return (new Put(name, value) { TimeToLive = isBrief || Chance.Of(0.2) ? timeToLive : null }, isBrief ? [] : ModelTerm.In(value, "v"));
    }

    private string NewValue() => Chance.Between(0, 19) switch
    {
        0 => "not JSON",
        1 => $$"""{"v":{{NewScalar()}},"cut short""",
        2 => """{"other":1}""",
        _ => $$"""{"write":{{Writes}},"v":{{NewField()}}}""",
    };

    private string NewField() => Chance.Between(0, 149) switch
    {
        0 => $"[{NewScalar()},{string.Join(',', Enumerable.Range(2_001, FieldIndex.MaximumTerms))}]",
        < 30 => $"[{NewScalar()},{NewScalar()},{NewScalar()}]",
        _ => NewScalar(),
    };

    private string NewScalar() => Chance.OneOf(Chance.OneOf([Numbers, Numbers, Strings, ["true", "false", "null"]]));
}
