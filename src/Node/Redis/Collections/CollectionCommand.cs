using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>Ends a command with an error reply. The command must not have saved anything.</summary>
[SuppressMessage("Design", "CA1032:Implement standard exception constructors", Justification = "Every instance needs a reply.")]
internal sealed class CommandException(RespValue reply) : Exception
{
    public CommandException(string text)
        : this(RespValue.Error(text))
    {
    }

    public RespValue Reply => reply;

    public static CommandException Syntax() => new(RedisErrors.Syntax);
}

/// <summary>Defines the commands on collections, which report errors with exceptions.</summary>
internal static class CollectionCommand
{
    public static RespValue NoSuchKey { get; } = RespValue.Error("ERR no such key");

    public static RespValue MissingPage { get; } = RespValue.Unsupported($"ERR {CollectionException.MissingPage}");

    public static KeyCommand Read(string name, int arity, Func<KeyState, CommandArguments, RespValue> apply) =>
        new(name, arity, CommandTraits.None, (key, arguments) => Guard(apply, key, arguments));

    public static KeyCommand Write(string name, int arity, Func<KeyState, CommandArguments, RespValue> apply) =>
        new(name, arity, CommandTraits.Write, (key, arguments) => Guard(apply, key, arguments));

    /// <summary>A command that is atomic on any number of keys.</summary>
    public static MultiKeyCommand OnKeys(
        string name, int arity, CommandTraits traits, KeyPositions keys, Func<KeySet, CommandArguments, RespValue> run)
    {
        return new(name, arity, traits, (scope, words) => new(Guard(Run, new KeySet(scope), words))) { Keys = keys, IsAtomic = true };

        RespValue Run(KeySet set, CommandArguments arguments)
        {
            var reply = run(set, arguments);
            if (!reply.IsError) set.Commit();
            return reply;
        }
    }

    /// <summary>Runs a function, and turns its exceptions into replies.</summary>
    public static RespValue Guard<T>(Func<T, CommandArguments, RespValue> run, T target, CommandArguments arguments)
    {
        try
        {
            return run(target, arguments);
        }
        catch (CommandException e)
        {
            return e.Reply;
        }
        catch (CollectionException e)
        {
            return RespValue.Unsupported($"ERR {e.Message}").WithLimit(e.Excess switch
            {
                CollectionExcess.Element => RedisLimit.ValueBytes,
                CollectionExcess.Range => RedisLimit.CollectionRange,
                _ => RedisLimit.None,
            });
        }
    }

    /// <summary>Converts an inclusive range, whose negative indexes count from the end, to an exclusive one within a length.</summary>
    public static (long Start, long End) Clamp(long first, long last, long length)
    {
        var start = Math.Clamp(first < 0 ? first + length : first, 0, length);
        return (start, Math.Max(start, Math.Min(last < 0 ? last + length : last, length - 1) + 1));
    }

    public static RespValue[] Bulks(IEnumerable<ReadOnlyMemory<byte>> values) => [.. values.Select(RespValue.Bulk)];
}
