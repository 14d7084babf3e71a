// A stub of Petabridge.Cmd.Host. The node uses only the members that public samples show; the others serve the tests.
using System.Collections.Concurrent;
using Akka.Actor;

namespace Petabridge.Cmd.Host;

/// <summary>A palette, and who answers its commands.</summary>
public abstract class CommandPaletteHandler(CommandPalette palette)
{
    public CommandPalette Palette { get; } = palette;

    /// <summary>One of these is made for each client.</summary>
    public abstract Props HandlerProps { get; }
}

/// <summary>Answers one client.</summary>
public abstract class CommandHandlerActor : ReceiveActor
{
    private readonly Dictionary<string, Action<Command, StubArguments>> _handlers = [];

    protected CommandHandlerActor(CommandPalette palette) => Receive<Command>(command =>
        _handlers[command.Name](command, new StubArguments(command, palette.Commands.Single(definition => definition.Name == command.Name))));

    protected void Process(string command, Action<Command, StubArguments> handler) => _handlers.Add(command, handler);
}

/// <summary>The host, of one actor system.</summary>
public sealed class PetabridgeCmd : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<string, CommandPaletteHandler> _palettes = new();
    private readonly TaskCompletionSource<IActorRef> _listener = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal PetabridgeCmd(ExtendedActorSystem system) => _system = system;

    /// <summary>The palettes that were registered, by their words.</summary>
    public IReadOnlyDictionary<string, CommandPaletteHandler> Palettes => _palettes;

    /// <summary>Completes with the actor that stands for the listener and its connections.</summary>
    public Task<IActorRef> WhenStarted => _listener.Task;

    public static PetabridgeCmd Get(ActorSystem system) => system.WithExtension<PetabridgeCmd, PetabridgeCmdProvider>();

    public bool RegisterCommandPalette(CommandPaletteHandler handler) => _palettes.TryAdd(handler.Palette.ModuleName, handler);

    public void Start() => _listener.SetResult(_system.ActorOf(Props.Empty, "petabridge.cmd"));

    /// <summary>What a client of the real one would be shown, line by line.</summary>
    public async Task<IReadOnlyList<CommandResponse>> ExecuteAsync(string palette, string command, params (string Switch, string Value)[] arguments)
    {
        var client = Inbox.Create(_system);
        var handler = _system.ActorOf(_palettes[palette].HandlerProps);
        handler.Tell(new Command(palette, command, [.. arguments.Select(argument => Tuple.Create(argument.Switch, argument.Value))]), client.Receiver);
        var lines = new List<CommandResponse>();
        do lines.Add((CommandResponse)await client.ReceiveAsync(TimeSpan.FromSeconds(20)));
        while (!lines[^1].Final);
        _system.Stop(handler);
        return lines;
    }
}

/// <summary>Makes the host.</summary>
public sealed class PetabridgeCmdProvider : ExtensionIdProvider<PetabridgeCmd>
{
    public override PetabridgeCmd CreateExtension(ExtendedActorSystem system) => new(system);
}
