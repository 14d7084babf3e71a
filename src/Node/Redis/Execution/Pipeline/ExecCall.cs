using System.Buffers;

namespace AkkaKv.Node;

/// <summary>The commands between <c>MULTI</c> and <c>EXEC</c>.</summary>
/// <param name="session">The connection.</param>
/// <param name="commands">The commands.</param>
/// <param name="watched">The keys that must not have changed; null for none.</param>
internal sealed class ExecCall(RedisSession session, List<QueuedCommand> commands, WatchedKeys? watched) : CompoundCall(session)
{
    /// <summary>Once the replies of a large transaction take this much memory, each further one up to this size is encoded.</summary>
    private const int EncodingBytes = 1024 * 1024;

    public override ReadOnlyMemory<byte>? OnlyKey { get; } = watched is null ? OnlyKeyOf(commands) : null;

    public override bool MayWrite { get; } = commands.Exists(item => item.Command is not SessionCommand and { MayWrite: true });

    public override WatchedKeys? Watched => watched;

    public override bool HasScript => commands.Exists(item => item.Command is ScriptCommand);

    public override IEnumerable<KeyUse> Keys => commands.SelectMany(KeysOf);

    public override IReadOnlyList<QueuedCommand> Commands => commands;

    public override ValueTask<RespValue> RunAloneAsync() =>
        StartsInEngine() ? MultiKeyTransaction.RunAsync(this) : CommitChoice.RunAsync(this, watched?.First);

    protected override async ValueTask<RespValue> RunBodyAsync(KeyTransaction run)
    {
        var pacer = new LoopPacer(Session.Services.Cluster);
        var replies = new RespValue[commands.Count];
        var budget = default(ReplyBudget);
        for (var i = 0; i < replies.Length && !run.IsAborted; i++)
        {
            if (run.HasKey) await pacer.YieldIfDueAsync().ConfigureAwait(false);
            var (command, arguments) = commands[i];
            if (command.Name == "select") run.Select(arguments);
            replies[i] = command switch
            {
                ScriptCommand script => await run.RunScriptAsync(script, arguments).ConfigureAwait(false),
                // A later command of this transaction may need the script.
                SessionCommand { Name: "script" } load when arguments.Is(1, "LOAD"u8) =>
                    await load.Run(Session, arguments).ConfigureAwait(false),
                SessionCommand keyless => run.Defer(keyless, arguments, place: i),
                _ => run.Run(command, arguments),
            };
            if (budget.Bytes > EncodingBytes && BodyThread.IsCurrent) replies[i] = Compact(replies[i]);
            if (!budget.TryAdd(replies[i])) run.Abort(ReplyBudget.Exceeded);
        }

        if (run.HasKey && commands.Exists(queued => UsesAllKeys(queued.Command))) run.Abort(RedisFailures.CrossSlot);
        run.AbortIfIncomplete(replies);
        return RespValue.Array(replies).WithLimit(Array.Find(replies, reply => reply.Limit != RedisLimit.None).Limit);
    }

    /// <summary>Encoded elements need no objects, and do not keep the values in memory from which they were read.</summary>
    private RespValue Compact(RespValue reply)
    {
        var size = ReplyBudget.Of(reply);
        if (reply.Items.IsEmpty || size.Bytes > EncodingBytes) return reply;
        var output = new ArrayBufferWriter<byte>((int)size.Bytes);
        RespWriter.Write(output, reply, Session.Protocol);
        return RespValue.Encoded(output.WrittenSpan.ToArray(), size.PayloadBytes);
    }

    private static ReadOnlyMemory<byte>? OnlyKeyOf(List<QueuedCommand> commands)
    {
        ReadOnlyMemory<byte>? first = null;
        foreach (var (command, arguments) in commands)
        {
            if (CommandKeys.OnlyKeyOf(command, arguments) is not { } key || !key.Span.SequenceEqual((first ??= key).Span)) return null;
        }

        return first;
    }

    /// <summary>A key's queue can compare only its own key, and only if it had a value.</summary>
    private bool StartsInEngine()
    {
        if (watched is { Tags.Count: > 1 }) return true;
        return watched is { WasFirstMissing: true } or { ExpectsCleanup: true } || (OnlyKey is null && NamesSeveralKeys());
    }

    private IEnumerable<KeyUse> KeysOf(QueuedCommand item) => CommandKeys.Of(Session, item.Command, item.Arguments);

    /// <summary>Scripts do not count, because they may declare keys that they do not use.</summary>
    private bool NamesSeveralKeys() => commands.Where(item => item.Command is not ScriptCommand).SelectMany(KeysOf)
        .DistinctBy(use => use.Key, Protocol.KeyComparer.Instance).Skip(1).Any();

    private static bool UsesAllKeys(RedisCommand command) =>
        command.Name is "scan" or "keys" or "dbsize" or "randomkey" or "flushdb" or "flushall";
}
