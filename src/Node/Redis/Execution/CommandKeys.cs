namespace AkkaKv.Node;

/// <summary>A stored key, and how a command is expected to use it.</summary>
internal readonly record struct KeyUse(ReadOnlyMemory<byte> Key, KeyAccess Access);

/// <summary>Finds the keys that a command names, before it runs.</summary>
internal static class CommandKeys
{
    /// <summary>The name of a command's key in the selected database; null unless it certainly uses exactly that one.</summary>
    public static ReadOnlyMemory<byte>? OnlyKeyOf(RedisCommand command, CommandArguments arguments)
    {
        if (command is SessionCommand || command.Traits.HasFlag(CommandTraits.UsesOtherKeys)) return null;
        ReadOnlyMemory<byte>? only = null;
        foreach (var index in command.Keys.IndexesIn(arguments))
        {
            if (only is not null) return null;
            only = arguments[index];
        }

        return only;
    }

    /// <summary>Creates a transaction that declares the keys of consecutive commands.</summary>
    public static Transaction Declare(Func<TransactionView, ValueTask> body, List<KeyUse> uses)
    {
        List<ReadOnlyMemory<byte>> reads = [], writes = [];
        var isWritten = new Dictionary<ReadOnlyMemory<byte>, bool>(uses.Count, Protocol.KeyComparer.Instance);
        foreach (var (key, access) in uses)
        {
            if (!isWritten.TryGetValue(key, out var wasWritten) && access != KeyAccess.Overwrite) reads.Add(key);
            if (!wasWritten && (isWritten[key] = access != KeyAccess.Read)) writes.Add(key);
        }

        return new Transaction(body) { Reads = reads, Writes = writes };
    }

    /// <summary>The command's keys in the selected database.</summary>
    public static IEnumerable<KeyUse> Of(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        var access = command switch
        {
            KeyCommand single => KeyAccessRules.Of(single, arguments),
            { Name: "mset" or "msetex" } => KeyAccess.Overwrite,
            _ => command.MayWrite ? KeyAccess.Update : KeyAccess.Read,
        };
        foreach (var index in command.Keys.IndexesIn(arguments)) yield return new(session.StoredKey(arguments[index].Span), access);
    }
}
