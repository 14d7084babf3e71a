using System.Collections.Immutable;

namespace AkkaKv.Simulation.Tests;

/// <summary>Draws commands on lists or on sorted sets, and models them. A key's value in the history is the number of its state.</summary>
internal sealed class CollectionModel(TransactionRun run)
{
    private readonly bool _isSorted = run.Simulation.Chance.Of(0.3);
    private readonly List<State> _states = [new([], MayExpire: false)];
    private readonly Dictionary<(string, bool), int> _numbers = new() { [("", false)] = 0, [("", true)] = 0 };
    private int _lastElement;

    private sealed record State(ImmutableArray<string> Elements, bool MayExpire);

    private Chance Chance => run.Simulation.Chance;

    public ImmutableArray<string> ElementsOf(long state) => _states[(int)state].Elements;

    public ModeledCommand ReadAll(int key) => new($"{(_isSorted ? "ZRANGE" : "LRANGE")} {run.Keys[key]} 0 -1", values => Reply(ElementsOf(values[key])));

    public ModeledCommand Draw(bool mayWrite)
    {
        var one = Chance.Between(0, run.Keys.Length - 1);
        var other = (one + 1) % run.Keys.Length;
        return Chance.Between(0, mayWrite ? 13 : 0) switch
        {
            0 or 1 => ReadAll(one),
            2 => Pop(one, Chance.Between(1, 5)),
            3 => Trim(one, Chance.Between(1, 24)),
            4 or 5 => Transfer(one, other, isRename: true),
            6 => Transfer(one, other, isRename: false),
            7 => Chance.Of(0.5) ? Expire(one) : new($"DEL {run.Keys[one]}", values => $"Integer {Math.Sign(Interlocked.Exchange(ref values[one], 0))}"),
            8 when !_isSorted => Move(one, other),
            9 when (Pop(one, 1), Add(other)) is var (pop, add) =>
                new($"MULTI; {pop.Lines}; {add.Lines}; EXEC", values => $"Array [{pop.Apply(values)}, {add.Apply(values)}]"),
            10 when (Add(one), Trim(one, Chance.Between(8, 18))) is var (add, trim) =>
                new($"MULTI; {add.Lines}; {trim.Lines}; EXEC", values => $"Array [{add.Apply(values)}, {trim.Apply(values)}]"),
            _ => Add(one),
        };
    }

    private static string Reply(IEnumerable<string> elements) => RespValue.Array([.. elements.Select(RespValue.Bulk)]).ToString();

    private ModeledCommand Add(int key)
    {
        var added = Enumerable.Range(0, Chance.OneOf([1, 2, 4, _isSorted ? 6 : 20])).Select(_ => $"element-{++_lastElement:D12}").ToList();
        var line = _isSorted ? $"ZADD {run.Keys[key]} 0 {string.Join(" 0 ", added)}" : $"RPUSH {run.Keys[key]} {string.Join(' ', added)}";
        return new(line, values =>
        {
            var all = ElementsOf(values[key]).AddRange(added);
            Set(values, key, _isSorted ? all.Sort(StringComparer.Ordinal) : all);
            return $"Integer {(_isSorted ? added.Count : all.Length)}";
        });
    }

    private ModeledCommand Pop(int key, int count) => _isSorted
        ? new($"ZPOPMIN {run.Keys[key]}", values => Take(values, key, 1) is [var first] ? $"Array [Bulk {first}, Double 0]" : Reply([]))
        : new($"LPOP {run.Keys[key]} {count}", values => values[key] == 0 ? "NullArray" : Reply(Take(values, key, count)));

    private ModeledCommand Trim(int key, int count) => new(
        _isSorted ? $"ZREMRANGEBYRANK {run.Keys[key]} 0 {count - 1}" : $"LTRIM {run.Keys[key]} {count} -1",
        values => Take(values, key, count) is var removed && _isSorted ? $"Integer {removed.Length}" : "Status OK");

    private ModeledCommand Move(int from, int to) => new($"BLMOVE {run.Keys[from]} {run.Keys[to]} LEFT RIGHT {Chance.OneOf(["0.01", "1.1"])}", values =>
    {
        if (Take(values, from, 1) is not [var element]) return "NullArray";
        Set(values, to, ElementsOf(values[to]).Add(element));
        return $"Bulk {element}";
    });

    private ModeledCommand Transfer(int from, int to, bool isRename)
    {
        AllowExpiry(to);
        return new(isRename ? $"RENAME {run.Keys[from]} {run.Keys[to]}" : $"COPY {run.Keys[from]} {run.Keys[to]} REPLACE", values =>
        {
            if (values[from] == 0) return isRename ? "Error ERR no such key" : "Integer 0";
            (values[to], values[from]) = (values[from], isRename ? 0 : values[from]);
            return isRename ? "Status OK" : "Integer 1";
        });
    }

    private ModeledCommand Expire(int key)
    {
        AllowExpiry(key);
        return new($"PEXPIRE {run.Keys[key]} {Chance.Between(20, 300)}", values =>
            $"Integer {Math.Sign(values[key] = NumberOf(new State(ElementsOf(values[key]), MayExpire: true)))}");
    }

    private void AllowExpiry(int key) => run.History.Add(new ObservedCall($"{run.Keys[key]} may expire", run.Simulation.Events.Now, null, values =>
    {
        if (_states[(int)values[key]].MayExpire) values[key] = 0;
        return true;
    }));

    private ImmutableArray<string> Take(long[] values, int key, int count)
    {
        var elements = ElementsOf(values[key]);
        Set(values, key, [.. elements.Skip(count)]);
        return [.. elements.Take(count)];
    }

    private void Set(long[] values, int key, ImmutableArray<string> elements) => values[key] = NumberOf(_states[(int)values[key]] with { Elements = elements });

    private int NumberOf(State state)
    {
        var name = (string.Join(' ', state.Elements), state.MayExpire);
        if (_numbers.TryAdd(name, _states.Count)) _states.Add(state);
        return _numbers[name];
    }
}
