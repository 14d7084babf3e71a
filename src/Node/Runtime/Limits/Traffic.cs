using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The threads, limits and load statistics for client requests. Outlives the node's actor systems.</summary>
internal sealed class Traffic : IEventLoops, IDisposable
{
    /// <summary>Far more marks than an actor uses in one run of the process, so each run starts with fresh ones.</summary>
    private const int MarksPerStart = 16;

    private readonly ConcurrentDictionary<int, byte> _generations = new();
    private readonly Lazy<ImmutableArray<EventLoop>> _loops;
    private readonly ulong _starts;
    private readonly int _stores;

    /// <summary>Creates the limits from the settings. The event loops start when they are first used.</summary>
    /// <param name="context">This node.</param>
    /// <param name="disk">This node's stores. There is at most one event loop per store.</param>
    /// <param name="memory">The memory that requests hold.</param>
    public Traffic(NodeContext context, NodeDisk disk, MemoryAccountant memory)
    {
        var (settings, time) = (context.Settings, context.Time);
        _starts = disk.Directory.Starts;
        _stores = disk.Stores.Length;
        LoopCount = Math.Min(settings.Loops, disk.Stores.Length);
        _loops = new(() => [.. Enumerable.Range(0, LoopCount).Select(loop => new EventLoop($"akkakv-loop-{loop}"))]);
        Admission = new Admission(settings.RequestsInFlight, settings.QueueTime, time, settings.BytesInFlight);
        Unread = new UnreadResponses(memory.Open("unread-responses", settings.UntakenBytes, settings.IsUntakenAutomatic), time);
        Router = new RouterHandle(TimeSpan.FromSeconds(2), new ReadLimiter(Unread.Memory.ReadWindowBytes)) { Meters = context.Meters };
        Memory = memory;
        Load = new RecentLoad(time);
        HotKeys = new HotKeys(time);
        Monitor = new RequestMonitor(settings.Name, settings.Telemetry, context.Meters, () => context.Access.Policy, Admission, time);
        Messages = new MessageGate(Monitor);
        UserMeters.Show(context.Meters.Meter, Monitor);
    }

    /// <summary>The threads that run the actors of the request path. Each store, and so each key, belongs to one of them.</summary>
    public ImmutableArray<EventLoop> Loops => _loops.Value;

    /// <summary>The number of <see cref="Loops"/>. Reading it does not start them.</summary>
    public int LoopCount { get; }

    /// <inheritdoc/>
    public int CallingLoop => LoopCount == 1 ? 0 : Loops.IndexOf(LoopAwaiters.CallingLoop);

    /// <summary>The file descriptors that the process has left.</summary>
    public Descriptors Descriptors { get; } = Descriptors.OfThisProcess();

    /// <summary>Limits in-flight client requests.</summary>
    public Admission Admission { get; }

    /// <summary>Measures and limits each client's requests.</summary>
    public RequestMonitor Monitor { get; }

    public MessageGate Messages { get; }

    /// <summary>The memory that requests hold.</summary>
    public MemoryAccountant Memory { get; }

    /// <summary>The responses that clients have not read yet.</summary>
    public UnreadResponses Unread { get; }

    /// <summary>Forwards HTTP requests to the current actor system's router.</summary>
    public RouterHandle Router { get; }

    /// <summary>The rate and latency of the requests that this node coordinated in the last ten seconds.</summary>
    public RecentLoad Load { get; }

    /// <summary>The keys for which this node coordinates the most reads and writes.</summary>
    public HotKeys HotKeys { get; }

    /// <summary>The rate and latency over the last few minutes.</summary>
    public LoadHistory History { get; } = new();

    /// <inheritdoc cref="StoreIndex.LoopOf"/>
    public int LoopOf(Token token) => StoreIndex.LoopOf(token, _stores, LoopCount);

    /// <inheritdoc/>
    public ValueTask<TResult> CallAsync<T, TResult>(int loop, Func<T, ValueTask<TResult>> function, T argument) =>
        Loops[loop].CallAsync(function, argument);

    /// <summary>
    /// Returns a new mark for an actor's request numbers. It differs from the marks of the actor's previous incarnations, in this process
    /// and earlier ones, so late responses to them can be recognized.
    /// </summary>
    /// <param name="sender">The actor's index in the <see cref="SenderTable"/>.</param>
    public ulong NewMark(int sender) =>
        SenderMark.Of(sender, _generations.AddOrUpdate(sender, (byte)(_starts * MarksPerStart), (_, last) => (byte)(last + 1)));

    /// <summary>Stops the event loops. Call it only after the actors that run on them have stopped.</summary>
    public void Dispose()
    {
        Monitor.Dispose();
        if (!_loops.IsValueCreated) return;
        foreach (var loop in Loops) loop.Dispose();
    }
}
