using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commands that select fields of a hash by a pattern or at random.</summary>
internal static class HashSelectionCommands
{
    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        CollectionCommand.Read("hscan", -3, (key, arguments) => MemberSelection.Scan(key, arguments, "novalues", () => StepsOf(Open(key)))),
        CollectionCommand.Read("hrandfield", -2, Sample),
    ];

    private static IHash Open(KeyState key) => StoredHash.Read(key, out var hash) is { } error ? throw new CommandException(error) : hash;

    /// <summary>A hash in JSON is returned in one step, because each further one would have to read the whole value again.</summary>
    private static MemberSelection.ScanStep StepsOf(IHash hash) => hash is PagedHash paged
        ? MemberSelection.StepsOf(paged.Members, members => PagedHash.InOrder(members).Select(EntryOf))
        : (_, _) => (hash.Fields.Select(EntryOf), 0);

    private static TreeEntry EntryOf(HashField field) => new(field.Name, field.Value);

    private static RespValue Sample(KeyState key, CommandArguments arguments)
    {
        var (count, hasValues) = MemberSelection.ParseSample(arguments, "withvalues"u8);
        var hash = Open(key);
        var indexes = MemberSelection.Sample(arguments, hash.Count, count);
        var all = hash is PagedHash ? null : hash.Fields.ToArray();
        var picked = hash is PagedHash paged ? paged.Members.At(indexes).Select(PagedHash.Decode) : indexes.Select(index => all![index]);
        if (arguments.Count == 2) return HashCommands.Names(picked).FirstOrDefault();
        return HashCommands.WithinReplyLimit(
            hasValues ? RespValue.Pairs(HashCommands.NamesAndValues(picked)) : RespValue.Array(HashCommands.Names(picked)));
    }
}
