using AkkaKv.Protocol;
using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands on the members of a set.</summary>
internal static class SetCommands
{
    /// <summary>Redis returns a set of up to this many integers in ascending order, and some programs rely on that.</summary>
    private const int SortedCount = 512;

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Write("sadd", -3, (key, arguments) => Change(key, arguments.From(2), (set, member) => set.Add(member))),
        Write("srem", -3, (key, arguments) => Change(key, arguments.From(2), (set, member) => set.Remove(member))),
        Read("scard", 2, (key, _) => RespValue.Integer(Open(key).Count)),
        Read("sismember", 3, (key, arguments) => Test(key, arguments)[0]),
        Read("smismember", -3, (key, arguments) => RespValue.Array(Test(key, arguments))),
        Read("smembers", 2, (key, _) => ReplyOf(Open(key).ReadAll())),
        Read("sscan", -3, (key, arguments) => MemberSelection.Scan(key, arguments, null, () => MemberSelection.StepsOf(Open(key), Sort))),
        Read("srandmember", -2, Sample),
        Write("spop", -2, Pop),
        OnKeys("smove", 4, CommandTraits.Write, new KeyPositions(1, 2), Move),
    ];

    public static RespValue ReplyOf(List<TreeEntry> members) => RespValue.Set(Bulks(Sort(members).Select(member => member.Key)));

    private static MemberIndex Open(KeyState key) => new(key.Open(CollectionType.Set));

    private static IEnumerable<TreeEntry> Sort(List<TreeEntry> members) => members.Count > SortedCount ? members : members
        .OrderBy(member => CommandArguments.TryParseInteger(member.Key.Span, out var number) ? number : long.MaxValue)
        .ThenBy(member => member.Key, KeyComparer.Instance);

    private static RespValue Change(
        KeyState key, IEnumerable<ReadOnlyMemory<byte>> members, Func<MemberIndex, ReadOnlyMemory<byte>, bool> change)
    {
        var (set, all) = (Open(key), members.ToList());
        set.Prefetch(all);
        return key.Save(set.Collection, RespValue.Integer(all.Count(member => change(set, member))));
    }

    private static RespValue[] Test(KeyState key, CommandArguments arguments)
    {
        var set = Open(key);
        set.Prefetch(arguments.From(2));
        return [.. arguments.From(2).Select(member => RespValue.Integer(set.Contains(member) ? 1 : 0))];
    }

    private static RespValue Sample(KeyState key, CommandArguments arguments)
    {
        if (arguments.Count > 3) return RedisErrors.Syntax;
        var (count, set) = (arguments.Count == 2 ? 1 : arguments.Symmetric(2), Open(key));
        var picked = set.At(MemberSelection.Sample(arguments, set.Count, count));
        var members = Bulks((count >= set.Count ? Sort(picked) : picked).Select(member => member.Key));
        return arguments.Count == 2 ? members.FirstOrDefault() : RespValue.Array(members);
    }

    private static RespValue Pop(KeyState key, CommandArguments arguments)
    {
        if (arguments.Count > 3) return RedisErrors.Syntax;
        var (count, set) = (arguments.Count == 2 ? 1 : arguments.NonNegative(2), Open(key));
        var picked = set.At(MemberSelection.Sample(arguments, set.Count, count));
        if (picked.Count == set.Count) key.Delete();
        else picked.ForEach(member => set.Remove(member.Key));
        return key.Save(set.Collection, arguments.Count == 3 ? ReplyOf(picked) : picked is [var only] ? RespValue.Bulk(only.Key) : default);
    }

    private static RespValue Move(KeySet keys, CommandArguments arguments)
    {
        var (source, target) = (keys.Update(arguments[1]), keys.Update(arguments[2]));
        if (!source.Exists) return RespValue.Integer(0);
        var (from, to) = (Open(source), Open(target));
        if (!from.Remove(arguments[3])) return RespValue.Integer(0);
        to.Add(arguments[3]);
        if (source != target) source.Save(from.Collection);
        return target.Save(to.Collection, RespValue.Integer(1));
    }
}
