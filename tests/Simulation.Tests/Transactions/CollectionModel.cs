using System.Collections.Immutable;
using System.Globalization;

namespace AkkaKv.Simulation.Tests;

/// <summary>Draws commands on collections of one type, and models them. A key's value in the history is the number of its state.</summary>
internal sealed class CollectionModel(TransactionRun run)
{
    private readonly List<State> _states = [new([], MayExpire: false)];
    private readonly Dictionary<(string, bool, int), int> _numbers = new() { [("", false, 0)] = 0, [("", true, 0)] = 0 };
    private int _lastElement;

    /// <summary>A stream exists from its first ID on, even without elements.</summary>
    private sealed record State(ImmutableArray<string> Elements, bool MayExpire, int LastId = 0);

    public CollectionType Type { get; } = DrawType(run);

    private Chance Chance => run.Simulation.Chance;

    public ImmutableArray<string> ElementsOf(long state) => _states[(int)state].Elements;

    public ModeledCommand ReadAll(int key) => Type switch
    {
        CollectionType.Set => new($"SMEMBERS {run.Keys[key]}", values => RespValue.Set([.. ElementsOf(values[key]).Select(RespValue.Bulk)]).ToString()),
        CollectionType.Hash => new($"HKEYS {run.Keys[key]}", values => Reply(ElementsOf(values[key]))),
        CollectionType.Stream => new($"XRANGE {run.Keys[key]} - +", values => $"Array [{string.Join(", ", ElementsOf(values[key]).Select(EntryOf))}]"),
        _ => new($"{(Type == CollectionType.List ? "LRANGE" : "ZRANGE")} {run.Keys[key]} 0 -1", values => Reply(ElementsOf(values[key]))),
    };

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
            8 when Type == CollectionType.List => Move(one, other),
            9 => Multi([Pop(one, 1), .. Add(other)]),
            10 => Multi([.. Add(one), Trim(one, Chance.Between(8, 18))]),
            // Only a trim of whole pages leaves stale members.
            8 or 11 when Type == CollectionType.SortedSet && run.Workload.HasTinyLimits => Multi([.. Add(one), .. Add(one), Trim(one, 18)]),
            _ => Type == CollectionType.Stream ? Multi(Add(one)) : Add(one)[0],
        };
    }

    private static string Reply(IEnumerable<string> elements) => RespValue.Array([.. elements.Select(RespValue.Bulk)]).ToString();

    private static CollectionType DrawType(TransactionRun run)
    {
        if (run.Workload.HasTinyLimits) return run.Simulation.Chance.OneOf([.. Enum.GetValues<CollectionType>(), CollectionType.SortedSet]);
        return run.Simulation.Chance.Of(0.3) ? CollectionType.SortedSet : CollectionType.List;
    }

    private static string ElementOf(int number) => $"element-{number:D12}";

    private static int IdOf(string element) => int.Parse(element.AsSpan(^12), CultureInfo.InvariantCulture);

    private static string EntryOf(string element) => $"Array [Bulk {IdOf(element)}-0, {Reply(["field", element])}]";

    private static ModeledCommand Multi(List<ModeledCommand> commands) => new(
        $"MULTI; {string.Join("; ", commands.Select(command => command.Lines))}; EXEC",
        values => $"Array [{string.Join(", ", commands.Select(command => command.Apply(values)))}]");

    /// <summary>Returns one command, or one for each entry of a stream.</summary>
    private List<ModeledCommand> Add(int key)
    {
        var count = Chance.OneOf<int>(run.Workload.HasTinyLimits ? [1, 3, 12, 20] : [1, 2, 4, Type == CollectionType.List ? 20 : 6]);
        var added = Enumerable.Range(0, count).Select(_ => ElementOf(++_lastElement)).ToList();
        if (Type == CollectionType.Stream) return added.ConvertAll(element => Append(key, element));
        var line = Type switch
        {
            CollectionType.List => $"RPUSH {run.Keys[key]} {string.Join(' ', added)}",
            CollectionType.Set => $"SADD {run.Keys[key]} {string.Join(' ', added)}",
            CollectionType.Hash => $"HSET {run.Keys[key]} {string.Join(' ', added.Select(element => $"{element} {element}"))}",
            _ => $"ZADD {run.Keys[key]} 0 {string.Join(" 0 ", added)}",
        };
        return [new(line, Apply)];

        string Apply(long[] values)
        {
            var all = ElementsOf(values[key]).AddRange(added);
            Set(values, key, Type is CollectionType.Set or CollectionType.SortedSet ? all.Sort(StringComparer.Ordinal) : all);
            return $"Integer {(Type == CollectionType.List ? all.Length : added.Count)}";
        }
    }

    private ModeledCommand Append(int key, string element) => new($"XADD {run.Keys[key]} {IdOf(element)} field {element}", values =>
    {
        var state = _states[(int)values[key]];
        if (IdOf(element) <= state.LastId) return "Error ERR The ID specified in XADD is equal or smaller than the target stream top item";
        values[key] = NumberOf(state with { Elements = state.Elements.Add(element), LastId = IdOf(element) });
        return $"Bulk {IdOf(element)}-0";
    });

    private ModeledCommand Pop(int key, int count) => Type switch
    {
        CollectionType.List => new($"LPOP {run.Keys[key]} {count}", values => values[key] == 0 ? "NullArray" : Reply(Take(values, key, count))),
        CollectionType.SortedSet =>
            new($"ZPOPMIN {run.Keys[key]}", values => Take(values, key, 1) is [var first] ? $"Array [Bulk {first}, Double 0]" : Reply([])),
        _ => Remove(key, count),
    };

    private ModeledCommand Trim(int key, int count) => Type switch
    {
        CollectionType.List => new($"LTRIM {run.Keys[key]} {count} -1", values =>
        {
            Take(values, key, count);
            return "Status OK";
        }),
        CollectionType.SortedSet => new($"ZREMRANGEBYRANK {run.Keys[key]} 0 {count - 1}", values => $"Integer {Take(values, key, count).Length}"),
        CollectionType.Stream =>
            new($"XTRIM {run.Keys[key]} MAXLEN {count / 3}", values => $"Integer {Take(values, key, ElementsOf(values[key]).Length - (count / 3)).Length}"),
        _ => Remove(key, count),
    };

    /// <summary>Removes some of the latest elements by name.</summary>
    private ModeledCommand Remove(int key, int count)
    {
        var removed = Enumerable.Range(Math.Max(1, _lastElement - (2 * count)), count).Select(ElementOf).ToList();
        var line = Type == CollectionType.Stream
            ? $"XDEL {run.Keys[key]} {string.Join(' ', removed.Select(IdOf))}"
            : $"{(Type == CollectionType.Set ? "SREM" : "HDEL")} {run.Keys[key]} {string.Join(' ', removed)}";
        return new(line, values =>
        {
            var before = ElementsOf(values[key]);
            Set(values, key, before.RemoveRange(removed));
            return $"Integer {before.Length - ElementsOf(values[key]).Length}";
        });
    }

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
            $"Integer {Math.Sign(values[key] = NumberOf(_states[(int)values[key]] with { MayExpire = true }))}");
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
        var name = (string.Join(' ', state.Elements), state.MayExpire, state.LastId);
        if (_numbers.TryAdd(name, _states.Count)) _states.Add(state);
        return _numbers[name];
    }
}
