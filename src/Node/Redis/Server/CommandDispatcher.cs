using System.Text;

namespace AkkaKv.Node;

/// <summary>Finds a command, and checks that it may run in its connection's state. The checks are in the same order as in Redis.</summary>
internal static class CommandDispatcher
{
    /// <summary>The maximum length of the arguments that an error repeats.</summary>
    private const int ExcerptLength = 128;

    /// <summary>Returns the command, or null if it is unknown. It may run only if <paramref name="error"/> is not an error.</summary>
    public static RedisCommand? Resolve(RedisSession session, CommandArguments arguments, out RespValue error)
    {
        var command = CommandTable.Find(arguments[0].Span);
        error = command is null ? Unknown(arguments) : Check(session, command, arguments);
        return command;
    }

    private static RespValue Check(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        if (!command.AcceptsCount(arguments.Count)) return RedisErrors.WrongArity(command.Name);
        if (!command.Traits.HasFlag(CommandTraits.BeforeLogin))
        {
            if (session.NeedsLogin) return LoginCommands.RejectAnonymous(session, command);
            if (session.Services.Cluster.Ring is null && !command.Traits.HasFlag(CommandTraits.WhileLoading)) return LoginCommands.Loading;
        }

        if (command.UsesDatabase && session.Services.Cluster.Ring is { } ring
            && session.Services.DatabaseGate.RefusalOf(ring, session.Database) is { } refusal)
        {
            return refusal;
        }

        return session is { IsSubscribed: true, Protocol: 2 } && !command.Traits.HasFlag(CommandTraits.WhileSubscribed)
            ? RespValue.Error(
                $"ERR Can't execute '{command.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
                + "context")
            : default;
    }

    private static RespValue Unknown(CommandArguments arguments)
    {
        if (UnsupportedCommands.ErrorFor(arguments.Excerpt(0)) is { } unsupported) return unsupported;
        var shown = new StringBuilder();
        for (var index = 1; index < arguments.Count && shown.Length < ExcerptLength; index++)
        {
            var text = arguments.Excerpt(index);
            var length = Math.Min(text.Length, ExcerptLength - shown.Length);
            shown.Append('\'').Append(text, 0, length).Append("' ");
        }

        return RespValue.Error($"ERR unknown command '{arguments.Excerpt(0)}', with args beginning with: {shown}");
    }
}
