using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Sends a request on behalf of a node's transactions, usually by calling <paramref name="send"/>.</summary>
internal delegate Task<ClientReply> StepInterceptor(SimNode node, IProtocolMessage request, Func<IProtocolMessage, Task<ClientReply>> send);

/// <summary>The real transaction engine of one simulated process, on top of its router.</summary>
internal sealed class SimTransactions : IClusterClient
{
    private readonly SimNode _node;

    public SimTransactions(SimNode node)
    {
        _node = node;
        IEventLoops loops = Simulation.LoopCount == 1 ? OneLoop.Instance : new SimLoops(node, Simulation.LoopCount);
        Engine = new TransactionEngine(new TransactionEnvironment(this, this, EnableAsync)
        {
            Collections = new(PageBytes: 128, CacheBytes: 16 * CollectionLimits.DefaultPageBytes),
            Scheduler = new KeyScheduler(loops),
            Sizes = Simulation.TransactionSizes,
            Copies = Simulation.KeyCopies,
            SpillDirectory = Simulation.SpillDirectory,
            JoinThreadAsync = JoinThreadAsync,
            CallingLoopStopped = () => Simulation.Ended,
            NewId = Simulation.Chance.Guid,
            Report = fault => Simulation.Events.After(0, () => throw new SimulationFault($"{node} failed: {fault.Message}", fault)),
        });
        Handler = new TransactHandler(Engine);
    }

    public TransactionEngine Engine { get; }

    public TransactHandler Handler { get; }

    public Ring? Ring => _node.Ring;

    public DownMembers Down => _node.Down;

    public int ValueBytesLimit => 1 << 20;

    public TimeSpan RequestTimeout => TimeSpan.FromMilliseconds(400);

    public TimeProvider Time => _node.Time;

    public ClockOff? ClockFault => _node.Clocks.CanCheckExpiry ? null : _node.Clocks.Off(_node.Name);

    public EventLoop Loop => throw new NotSupportedException();

    private Simulation Simulation => _node.Simulation;

    public ValueTask DelayAsync(int milliseconds)
    {
        var delay = new TaskCompletionSource();
        _node.Later(milliseconds * 1_000L, delay.SetResult);
        return new(delay.Task);
    }

    public ValueTask<ClientReply> SendAsync(IProtocolMessage request) => new(Simulation.InterceptStep(_node, request, RouteAsync));

    /// <summary>Sends a request to the node's router. The task never completes if the process ends.</summary>
    public Task<ClientReply> RouteAsync(IProtocolMessage request)
    {
        var response = new TaskCompletionSource<ClientReply>();
        _node.Later(10, () =>
        {
            var call = new Call { Request = request as ClientRequest ?? new Get("listing") };
            _node.Router.Accept(request, new SimCaller(call, Respond), ((IClientRequest)request).Timeout);
            _node.Sweep();
        });
        return response.Task;

        void Respond(ClientReply reply) => _node.Later(10, () => response.SetResult(DeferredReply.Expand(reply)));
    }

    /// <summary>The simulation stands still while a body runs, so the thread adds no interleavings.</summary>
    private ValueTask JoinThreadAsync(Task task)
    {
        Task.WaitAny(task);
        return DelayAsync(Simulation.Chance.Between(0, 2));
    }

    private async Task<RequestFailure?> EnableAsync()
    {
        await DelayAsync(1);
        var ring = Simulation.Ring.Document;
        if (!ring.Features.Contains(NodeFeature.Transactions)) Simulation.Moves.Decide(ring.Needing(NodeFeature.Transactions) with { Epoch = ring.Epoch + 1 });
        _node.TakeRing(Simulation.Ring);
        return null;
    }
}
