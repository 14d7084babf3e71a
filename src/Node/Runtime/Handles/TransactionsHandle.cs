using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the node's transactions on the router's event loop. They outlive actor system restarts.</summary>
internal sealed class TransactionsHandle
{
    private const long ReadBytesInFlight = 32 * 1024 * 1024;

    private readonly NodeParts _node;
    private readonly TransactHandler _handler;

    public TransactionsHandle(NodeParts node)
    {
        _node = node;
        var (cluster, waiting) = (new RouterLink(node, ReadBytesInFlight), new RouterLink(node, ReadBytesInFlight));
        Engine = new TransactionEngine(new(cluster, waiting, EnableAsync) { Meters = node.Context.Meters, Report = e => Report(e) });
        _handler = new TransactHandler(Engine);
    }

    /// <summary>Must be used on <see cref="Loop"/>.</summary>
    public TransactionEngine Engine { get; }

    public EventLoop Loop => Engine.Environment.Cluster.Loop;

    /// <summary>Logs an unexpected exception. Set by each actor system.</summary>
    public Action<Exception> Report { get; set; } = _ => { };

    /// <summary>Runs a request from any thread, and responds on <see cref="Loop"/>. The caller checks access rights.</summary>
    public void Run(Transact request, TimeSpan? remaining, Action<ClientReply> respond) =>
        Start(async () => respond(await _handler.RunAsync(request, remaining).ConfigureAwait(false)));

    /// <summary>Starts to resolve an intent that blocks a request. Any thread may call it.</summary>
    public void Recover(ReadOnlyMemory<byte> key, AttemptId attempt) => Loop.Post(_ => Engine.Recovery.Begin(key, attempt), this);

    /// <summary>Starts background work on <see cref="Loop"/>, outside the caller's actor.</summary>
    public void Start(Func<Task> work) => Loop.Post(_ => Engine.Environment.Detach(work()), this);

    /// <summary>Makes the ring require the feature. Completes on <see cref="Loop"/>.</summary>
    public async Task<RequestFailure?> EnableAsync()
    {
        try
        {
            await _node.RingChanges.ProposeAsync(Enabled).WaitAsync(_node.Context.Settings.RequestTimeout).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is RingChangeException or TimeoutException)
        {
            return new NotReady($"it could not enable transactions in the ring ({e.Message.TrimEnd('.')})");
        }
        finally
        {
            await Loop.Resume();
        }

        static RingDocument? Enabled(RingDocument ring) =>
            ring.Features.Contains(NodeFeature.Transactions) ? null : ring.Needing(NodeFeature.Transactions) with { Epoch = ring.Epoch + 1 };
    }
}
