using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Requests of one kind wait only for each other, so they cannot hold up those of another.</summary>
internal enum RequestWindow
{
    /// <summary>The requests of Redis commands.</summary>
    Commands,

    /// <summary>The steps of transactions that never wait for an intent.</summary>
    Steps,

    /// <summary>The other steps of transactions.</summary>
    WaitingSteps,
}

/// <summary>The way from Redis commands and transactions to the routers. Any of the node's event loops may use it.</summary>
/// <remarks>Each loop has its own <see cref="RouterLink"/>, so sending a request takes no lock.</remarks>
internal sealed class RouterGateway
{
    private const long StepReadBytes = 32 * 1024 * 1024;

    private readonly NodeParts _node;
    private readonly Lazy<ImmutableArray<RouterLink>> _links;

    public RouterGateway(NodeParts node)
    {
        _node = node;
        _links = new(() => [.. node.Traffic.Loops.Select(CreateLink)]);
    }

    /// <summary>The keys of the traced transactions that are running.</summary>
    public TracedKeys TracedKeys { get; } = new();

    /// <summary>Returns a client whose requests wait in a window.</summary>
    public IClusterClient ClientFor(RequestWindow window) => new Client(this, _node, window);

    private RouterLink CreateLink(EventLoop loop) => new(_node.Traffic, loop, Enum.GetValues<RequestWindow>().Select(LimitsOf));

    private WindowLimits LimitsOf(RequestWindow window)
    {
        var readBytes = window == RequestWindow.Commands ? CommandReadBytes() : Math.Min(StepReadBytes, _node.Memory.ReadWindowBytes);
        return new WindowLimits(readBytes, _node.Traffic.LoopCount);
    }

    private long CommandReadBytes() =>
        _node.Context.Settings.Redis is { } redis ? _node.Memory.ReadWindowBytesOf(redis.OutputBytes, redis.IsOutputAutomatic) : 0;

    private ValueTask<ClientReply> SendAsync(RequestWindow window, IProtocolMessage request)
    {
        var timeout = (request as IClientRequest)?.Timeout ?? _node.Context.Settings.RequestTimeout;
        if (window != RequestWindow.Commands && TracedKeys.ParentOf(request) is { } parent)
            request = request is ReadKeys vector ? vector with { Trace = parent } : TraceParent.Attach(request, parent);
        var caller = LoopAwaiters.CallingLoop;
        foreach (var link in _links.Value)
        {
            if (link.Loop == caller) return link.SendAsync(window, request, timeout);
        }

        throw new InvalidOperationException("The caller is not on one of the node's event loops.");
    }

    private sealed class Client(RouterGateway gateway, NodeParts node, RequestWindow window) : IClusterClient
    {
        public Ring? Ring => node.Context.Ring;

        public DownMembers Down => node.Peers.Liveness.Down;

        public int ValueBytesLimit => node.Context.Settings.ValueBytesLimit;

        public TimeSpan RequestTimeout => node.Context.Settings.RequestTimeout;

        public TimeProvider Time => node.Context.Time;

        public EventLoop Loop => field ??= node.Traffic.Loops[0];

        public ClockOff? ClockFault => node.Context.Clocks.CanCheckExpiry ? null : node.Context.Clocks.Off(node.Context.Settings.Name);

        public async ValueTask DelayAsync(int milliseconds) => await LoopAwaiters.CallingLoop.DelayAsync(milliseconds);

        public ValueTask<ClientReply> SendAsync(IProtocolMessage request) => gateway.SendAsync(window, request);
    }
}
