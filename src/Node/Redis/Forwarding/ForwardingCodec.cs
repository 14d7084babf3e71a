using System.IO.Hashing;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Converts forwarded calls and their replies to and from their wire types.</summary>
internal static class ForwardingCodec
{
    /// <summary>Two nodes with different hashes could give a command different keys or limits.</summary>
    public static ulong HashSettings(RedisServices services) =>
        services.Prefixes.Aggregate((ulong)services.Cluster.ValueBytesLimit, (hash, next) => XxHash3.HashToUInt64(next.Span, (long)hash));

    /// <summary>Null if the call depends on its connection.</summary>
    public static Wire.ForwardedCall? ToWire(DataCall call) => call.CanJoinBatch && call.Commands.All(CanForward)
        ? new() { IsExec = call is ExecCall, Commands = { call.Commands.Select(queued => ToWire(queued.Arguments)) } }
        : null;

    /// <summary>Null if this release cannot run the call.</summary>
    public static DataCall? FromWire(Wire.ForwardedCall call, RedisSession session)
    {
        var commands = new List<QueuedCommand>(call.Commands.Count);
        foreach (var arguments in call.Commands.Select(FromWire))
        {
            if (CommandTable.Find(arguments[0].Span) is not { } command || !command.AcceptsCount(arguments.Count)) return null;
            commands.Add(new QueuedCommand(command, arguments));
        }

        return commands switch
        {
            _ when call.IsExec => commands.TrueForAll(CanForward) ? new ExecCall(session, commands, watched: null) : null,
            [(KeyCommand single, var arguments)] => new KeyCall(session, single, arguments),
            [(MultiKeyCommand multiple, var arguments)] => new MultiKeyCall(session, multiple, arguments),
            [(ScriptCommand script, var arguments)] => new ScriptCall(session, script, arguments),
            _ => null,
        };
    }

    public static Wire.CallReply ToWire(RespValue reply, IReadOnlyList<DeferredCommand> deferred)
    {
        var wire = new Wire.CallReply();
        foreach (var (_, words, place) in deferred) wire.Deferred.Add(new Wire.DeferredCommand { Command = ToWire(words), Place = place });
        Add(reply);
        return wire;

        void Add(RespValue item)
        {
            var (text, count) = (UnsafeByteOperations.UnsafeWrap(item.Bytes), (uint)item.Items.Length);
            wire.Items.Add(new Wire.ReplyItem { Kind = (uint)item.Kind, Number = item.Number, Text = text, ItemCount = count });
            foreach (var inner in item.Items) Add(inner);
        }
    }

    public static RespValue ReplyOf(Wire.CallReply wire)
    {
        var next = 0;
        return Read();

        RespValue Read()
        {
            var item = wire.Items[next++];
            var items = item.ItemCount == 0 ? [] : new RespValue[item.ItemCount];
            for (var i = 0; i < items.Length; i++) items[i] = Read();
            return RespValue.Of((RespKind)item.Kind, item.Number, item.Text.Memory, items);
        }
    }

    public static DeferredCommand FromWire(Wire.DeferredCommand wire) =>
        new((SessionCommand)CommandTable.Find(wire.Command.Words[0].Span)!, FromWire(wire.Command), wire.Place);

    /// <summary>The executor finds a command by its name, which excludes the internal steps of other commands.</summary>
    private static bool CanForward(QueuedCommand queued) => queued.Command is not SessionCommand { Name: not ("publish" or "spublish") }
        && ReferenceEquals(queued.Command, CommandTable.Find(queued.Arguments[0].Span));

    private static Wire.CommandWords ToWire(CommandArguments arguments)
    {
        var wire = new Wire.CommandWords();
        for (var i = 0; i < arguments.Count; i++) wire.Words.Add(UnsafeByteOperations.UnsafeWrap(arguments[i]));
        return wire;
    }

    private static CommandArguments FromWire(Wire.CommandWords wire) => new([.. wire.Words.Select(word => word.Memory)]);
}
