using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>SORT</c> and <c>SORT_RO</c>. Each instance runs once.</summary>
internal sealed class SortCommand(KeySet keys, CommandArguments arguments)
{
    private readonly List<ReadOnlyMemory<byte>> _gets = [];
    private ReadOnlyMemory<byte>? _by, _target;
    private bool _isDescending, _isText, _isUnsorted;
    private long _offset, _limit = -1;

    public static IReadOnlyList<RedisCommand> All { get; } = [Define("sort", CommandTraits.Write), Define("sort_ro", CommandTraits.None)];

    private static MultiKeyCommand Define(string name, CommandTraits traits) => CollectionCommand.OnKeys(
        name, -2, traits | CommandTraits.UsesOtherKeys, new KeyPositions(1, 1),
        (keys, arguments) => new SortCommand(keys, arguments).Run(mayStore: traits == CommandTraits.Write));

    private RespValue Run(bool mayStore)
    {
        Parse(mayStore);
        var elements = Read(keys.Read(arguments[1]));
        var sorted = _isUnsorted ? elements : Sort(elements);
        var page = (_isDescending ? sorted.Reverse() : sorted)
            .Skip(int.CreateSaturating(_offset)).Take(_limit < 0 ? int.MaxValue : int.CreateSaturating(_limit));
        var (values, budget) = (new List<RespValue>(), default(ReplyBudget));
        foreach (var value in page.SelectMany(element => _gets.Count == 0 ? [element] : _gets.Select(pattern => LookUp(pattern, element))))
        {
            values.Add(value is { } found ? RespValue.Bulk(found) : RespValue.Null);
            if (!budget.TryAdd(values[^1])) return ReplyBudget.Exceeded;
        }

        if (_target is not { } name) return RespValue.Array([.. values]);
        keys.Update(name).Delete();
        return ListCommands.Push(keys.Update(name), values.Select(value => value.Bytes), isLeft: false);
    }

    private void Parse(bool mayStore)
    {
        for (var i = 2; i < arguments.Count; i++)
        {
            var (option, following) = (arguments.Word(i), arguments.Count - i - 1);
            if (option is "asc" or "desc") _isDescending = option == "desc";
            else if (option == "alpha") _isText = true;
            else if (option == "limit" && following >= 2) (_offset, _limit) = (arguments.Integer(++i), arguments.Integer(++i));
            else if (option == "store" && following >= 1 && mayStore) _target = arguments[++i];
            else if (option == "by" && following >= 1) _isUnsorted |= !(_by = arguments[++i]).Value.Span.Contains((byte)'*');
            else if (option == "get" && following >= 1) _gets.Add(arguments[++i]);
            else throw CommandException.Syntax();
        }
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Read(KeyState key) => key.HeadType switch
    {
        CollectionType.SortedSet when SortedSetCommands.Open(key) is var set => set.Range(0, set.Count).Select(member => member.Member),
        CollectionType.Set => new MemberIndex(key.Open(CollectionType.Set)).ReadAll().Select(one => one.Key).Order(KeyComparer.Instance),
        _ => key.Open(CollectionType.List).Tree.Range(0, long.MaxValue).Select(entry => entry.Value),
    };

    private List<ReadOnlyMemory<byte>> Sort(IEnumerable<ReadOnlyMemory<byte>> elements)
    {
        var items = elements.Select(element => (Element: element, Weight: _by is { } by ? LookUp(by, element) ?? default : element));
        var ordered = _isText
            ? items.OrderBy(item => item.Weight, KeyComparer.Instance)
            : items.OrderBy(item => ArgumentParsing.ParseFloat(item.Weight.Span)
                ?? throw new CommandException("ERR One or more scores can't be converted into double"));
        return ordered.ThenBy(item => item.Element, KeyComparer.Instance).Select(item => item.Element).ToList();
    }

    /// <summary>Puts an element in place of the first <c>*</c>, and reads that string, or the hash field after <c>-></c>.</summary>
    private ReadOnlyMemory<byte>? LookUp(ReadOnlyMemory<byte> pattern, ReadOnlyMemory<byte> element)
    {
        if (pattern.Span is [(byte)'#']) return element;
        if (pattern.Span.IndexOf((byte)'*') is not (>= 0 and var star)) return null;
        var rest = pattern[(star + 1)..];
        var arrow = rest.Span.IndexOf("->"u8) is >= 0 and var found && found + 2 < rest.Length ? found : rest.Length;
        var key = keys.Read((byte[])[.. pattern.Span[..star], .. element.Span, .. rest.Span[..arrow]]);
        if (arrow == rest.Length && key is { Exists: true, IsCollection: false }) return key.Value;
        if (arrow < rest.Length && StoredHash.Read(key, out var hash) is null && hash.TryGet(rest[(arrow + 2)..], out var value))
            return value;
        return null;
    }
}
