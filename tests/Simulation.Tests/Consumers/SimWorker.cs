using AkkaKv.Protocol;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Simulation.Tests;

/// <summary>A process that runs the shipped <see cref="FeedWorker{T}"/>, as a host does.</summary>
internal sealed class SimWorker : ILogger
{
    private readonly Simulation _simulation;
    private readonly ConsumerBug _bug;
    private readonly string _name;
    private readonly HashSet<int> _busyRanges = [];
    private Action _stop = () => { };

    public SimWorker(
        ConsumerCluster cluster, string name, AkkaKvFeedOptions options,
        Func<SimWorker, AkkaKvFeedBatch<string>, CancellationToken, Task> handler, ConsumerBug bug = ConsumerBug.None)
    {
        _simulation = cluster.Simulation;
        _name = name;
        _bug = bug;
        Process = new SimProcess(_simulation.Events);
        Client = new ConsumerClient(_simulation, Process);
        var consumer = new FeedConsumer(Client, ConsumerCluster.Consumer, ConsumerCluster.Prefix, options, this)
        {
            Port = new SimFeedPort(_simulation, Client, bug),
        };
        Process.After(0, () => _ = RunAsync(consumer, (batch, stop) => CallAsync(handler, batch, stop)));
    }

    public SimProcess Process { get; }

    public ConsumerClient Client { get; }

    /// <summary>When the host had started, in simulated time; null until then.</summary>
    public long? StartedAt { get; private set; }

    public bool HasStopped { get; private set; }

    public List<string> Warnings { get; } = [];

    /// <summary>Stops the host gracefully. The process stays alive.</summary>
    public void Stop() => Process.After(0, () => _stop());

    public Task DelayAsync(int milliseconds, CancellationToken cancellationToken = default) =>
        Process.PassAsync(TimeSpan.FromMilliseconds(milliseconds), cancellationToken);

    public override string ToString() => _name;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var line = formatter(state, exception);
        if (logLevel == LogLevel.Warning) Warnings.Add(line);
        _simulation.Checker.Cover($"logged {eventId.Name}");
        _simulation.Trace.Add($"{this} logs: {line} {exception?.Message}");
    }

    private async Task RunAsync(FeedConsumer consumer, Func<AkkaKvFeedBatch<string>, CancellationToken, Task> handler)
    {
        using var stop = new CancellationTokenSource();
        using var early = new CancellationTokenSource();
        _stop = _bug == ConsumerBug.CanceledBatchCheckpointed ? StopHandlerFirst : stop.Cancel;
        var earlyToken = early.Token;
        try
        {
            if (_bug != ConsumerBug.StartFixedLate) await new ConsumerSetup(consumer).RunAsync(stop.Token);
            StartedAt = _simulation.Events.Now;
            var worker = new FeedWorker<string>(
                consumer, _bug == ConsumerBug.CanceledBatchCheckpointed ? (batch, _) => handler(batch, earlyToken) : handler);
            await worker.RunAsync(stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            HasStopped = true;
        }
        catch (Exception e)
        {
            Fail($"{this} has failed: {e}");
        }

        _stop = () => { };

        void StopHandlerFirst()
        {
            early.Cancel();
            _stop = stop.Cancel;
            Process.After(1_000, () => _stop());
        }
    }

    private async Task CallAsync(
        Func<SimWorker, AkkaKvFeedBatch<string>, CancellationToken, Task> handler, AkkaKvFeedBatch<string> batch, CancellationToken stop)
    {
        if (!_busyRanges.Add(batch.Range)) Fail($"{this} called its handler for range {batch.Range} before the last call had returned.");
        try
        {
            await handler(this, batch, stop);
        }
        finally
        {
            _busyRanges.Remove(batch.Range);
        }
    }

    /// <summary>The worker would catch an exception.</summary>
    private void Fail(string message) => _simulation.Events.After(0, () => throw new SimulationFault(message));
}
