using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Connects one process to the simulated cluster. Each request and each attempt of a watch goes to a random node.</summary>
internal sealed class ConsumerClient(Simulation simulation, SimProcess process) : IAkkaKvClient
{
    private static readonly TimeSpan RequestLimit = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan ReconnectPause = TimeSpan.FromMilliseconds(50);

    public SimProcess Process => process;

    public AkkaKvOptions Options { get; } = new() { TimeProvider = process.Time, Timeout = RequestLimit };

    /// <summary>Until this simulated time, requests are lost. Watches continue, as they do while only a lock lacks its majority.</summary>
    public long CutOffUntil { get; set; }

    public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (request is Declare declare) return new Declared(DeclarationPlan.Of(declare.Declarations, simulation.Ring.Document).Unmet());
        var response = new TaskCompletionSource<ClientReply>();
        using var cancellation = cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
        process.After((long)RequestLimit.TotalMicroseconds, () => response.TrySetResult(new RequestTimeout(0, 0)));
        if (simulation.Events.Now >= CutOffUntil)
        {
            var call = new Call { Request = (ClientRequest)request with { Timeout = RequestLimit } };
            var node = simulation.Chance.OneOf(simulation.Members);
            simulation.Submit(node, call, reply => process.After(0, () => response.TrySetResult(reply)));
        }

        return await response.Task;
    }

    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (true)
        {
            using var connection = new Connection(process, simulation.Chance.OneOf(simulation.Members), request);
            while (await connection.ReadAsync(cancellationToken) is { } batch)
            {
                request = request with { ResumeToken = batch.ResumeToken };
                yield return batch;
            }

            if (connection.Failure is { IsTransient: false } and not IndexNotReady) throw new AkkaKvException(connection.Failure);
            await process.PassAsync(ReconnectPause, cancellationToken);
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private sealed class Connection(SimProcess process, SimNode node, WatchKeys request) : IWatchConsumer, IDisposable
    {
        private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);

        /// <summary>Null if the node was down when the client connected.</summary>
        private readonly int? _incarnation = node.IsUp ? node.Incarnation : null;
        private TaskCompletionSource<WatchBatch?>? _next;
        private Watcher? _watcher;

        public RequestFailure? Failure { get; private set; }

        public bool CanMove => true;

        private bool IsOpen => Failure is null && node.Incarnation == _incarnation;

        /// <summary>Returns null if the watch or its node has failed.</summary>
        public async Task<WatchBatch?> ReadAsync(CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var next = new TaskCompletionSource<WatchBatch?>();
            _next = next;
            using var cancellation = cancellationToken.Register(() => next.TrySetCanceled(cancellationToken));
            using var check = process.Time.CreateTimer(_ => EndIfClosed(), state: null, CheckInterval, CheckInterval);
            AtNode(hub =>
            {
                _watcher ??= hub.Open(request, this);
                _watcher?.Read();
            });
            return await next.Task;
        }

        public void OnBatch(WatchBatch batch) => process.After(100, () => _next!.TrySetResult(batch));

        public void OnFailure(RequestFailure failure) => Failure = failure;

        public void Dispose() => AtNode(hub =>
        {
            if (_watcher is not null) hub.Close(_watcher);
        });

        private void EndIfClosed()
        {
            if (!IsOpen) _next!.TrySetResult(null);
        }

        private void AtNode(Action<WatchHub> step)
        {
            if (node.Incarnation == _incarnation) node.Later(100, () => node.Watches!.Step(step));
        }
    }
}
