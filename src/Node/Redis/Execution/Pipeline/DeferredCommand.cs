namespace AkkaKv.Node;

/// <summary>A command that runs after its transaction has committed.</summary>
/// <param name="Command">The command.</param>
/// <param name="Arguments">Its arguments.</param>
/// <param name="Place">Its index in the reply of <c>EXEC</c>, or -1.</param>
internal readonly record struct DeferredCommand(SessionCommand Command, CommandArguments Arguments, int Place)
{
    /// <summary>Runs commands in order, and puts their replies into the transaction's.</summary>
    public static async ValueTask<RespValue> RunAsync(IEnumerable<DeferredCommand> commands, RedisSession session, RespValue reply)
    {
        RespValue[]? replies = null;
        foreach (var (command, arguments, place) in commands)
        {
            var result = await command.Run(session, arguments).ConfigureAwait(false);
            if (place >= 0) (replies ??= reply.Items.ToArray())[place] = result;
        }

        return replies is null ? reply : RespValue.Array(replies);
    }
}
