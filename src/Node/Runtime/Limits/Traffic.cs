using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The requests of clients: the threads that serve them, the limits on them, and their load. It outlives the node's actor systems.</summary>
internal sealed class Traffic : IDisposable
{
    /// <summary>Far more marks than an actor uses between two starts of the process, so each start begins with new ones.</summary>
    private const int MarksPerStart = 16;

    private readonly ConcurrentDictionary<int, byte> _generations = new();
    private readonly Lazy<ImmutableArray<EventLoop>> _loops;
    private readonly ulong _starts;

    /// <summary>Creates the limits from the settings. The event loops start when they are first used.</summary>
    /// <param name="context">This node.</param>
    /// <param name="disk">This node's stores; there is no more than one event loop for each.</param>
    public Traffic(NodeContext context, NodeDisk disk)
    {
        var (settings, time) = (context.Settings, context.Time);
        _starts = disk.Directory.Starts;
        _loops = new(() => [.. Enumerable.Range(0, Math.Min(settings.Loops, disk.Stores.Length)).Select(loop => new EventLoop($"akkakv-loop-{loop}"))]);
        Admission = new Admission(settings.RequestsInFlight, settings.QueueTime, time, settings.BytesInFlight);
        Unread = new UnreadResponses(settings.UntakenBytes, time);
        Router = new RouterHandle(TimeSpan.FromSeconds(2), new ReadLimiter(settings.UntakenBytes / 4));
        Load = new RecentLoad(time);
        HotKeys = new HotKeys(time);
    }

    /// <summary>The threads that run the actors of the request path. Each store, and so each key, belongs to one of them.</summary>
    public ImmutableArray<EventLoop> Loops => _loops.Value;

    /// <summary>The file descriptors that the process has left.</summary>
    public Descriptors Descriptors { get; } = Descriptors.OfThisProcess();

    /// <summary>Limits the client requests that are under way.</summary>
    public Admission Admission { get; }

    /// <summary>The answers that clients have yet to read.</summary>
    public UnreadResponses Unread { get; }

    /// <summary>The way from the HTTP API to the router of the current actor system.</summary>
    public RouterHandle Router { get; }

    /// <summary>Rate and latency of the requests that this node coordinated in the last seconds.</summary>
    public RecentLoad Load { get; }

    /// <summary>The keys that got the most of these requests.</summary>
    public HotKeys HotKeys { get; }

    /// <summary>Rate and latency over the last minutes.</summary>
    public LoadHistory History { get; } = new();

    /// <summary>
    /// A new mark for the request numbers of an actor. It differs from the marks of the actor's predecessors, in this process and in earlier ones, so
    /// late answers to a predecessor are recognised.
    /// </summary>
    /// <param name="sender">The actor's index in <c>RequestPath.Senders</c>.</param>
    public ulong NewMark(int sender) =>
        SenderMark.Of(sender, _generations.AddOrUpdate(sender, (byte)(_starts * MarksPerStart), (_, last) => (byte)(last + 1)));

    /// <summary>Ends the event loops. REQUIRES: the actors that run on them have stopped.</summary>
    public void Dispose()
    {
        if (!_loops.IsValueCreated) return;
        foreach (var loop in Loops) loop.Dispose();
    }
}
