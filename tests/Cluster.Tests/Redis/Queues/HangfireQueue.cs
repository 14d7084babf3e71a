using System.Collections.Concurrent;
using Hangfire;
using Hangfire.Redis.StackExchange;
using Hangfire.Server;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>A Hangfire client and its servers in the test's process, each with its own connection.</summary>
internal sealed class HangfireQueue : JobActivator, IJobQueue
{
    private readonly ConcurrentQueue<string> _acknowledged = [];
    private readonly ConcurrentQueue<string> _completed = [];
    private readonly ConcurrentQueue<string> _errors = [];
    private readonly List<ConnectionMultiplexer> _connections = [];
    private readonly List<BackgroundJobServer> _servers = [];
    private readonly string _connectionOptions;

    public HangfireQueue(int producerPort, string connectionOptions = "")
    {
        _connectionOptions = connectionOptions;
        Storage = Connect(producerPort);
    }

    public int ProducerThreads { get; init; } = 4;

    /// <summary>The producer's storage.</summary>
    public RedisStorage Storage { get; }

    public IReadOnlyCollection<string> Acknowledged => _acknowledged;

    public IReadOnlyCollection<string> Completed => _completed;

    public string Log => string.Join('\n', _errors);

    public Task EnqueueAsync(IEnumerable<string> jobs)
    {
        var remaining = new ConcurrentQueue<string>(jobs);
        return Task.WhenAll(Enumerable.Range(0, ProducerThreads).Select(_ => OnOwnThreadAsync(() =>
        {
            while (remaining.TryDequeue(out var name)) Enqueue(name);
        })));
    }

    public void StartWorker(int port) => StartServer(port, "default", new RedisStorageOptions());

    /// <summary>By default, a server polls for delayed jobs every 15 seconds, and its number of workers depends on the machine.</summary>
    public void StartServer(int port, string queue, RedisStorageOptions options) => _servers.Add(new BackgroundJobServer(
        new BackgroundJobServerOptions { Activator = this, SchedulePollingInterval = TimeSpan.FromSeconds(1), WorkerCount = 10, Queues = [queue] },
        Connect(port, options)));

    public async Task StopServersAsync()
    {
        await Task.WhenAll(_servers.Select(server => OnOwnThreadAsync(server.Dispose)));
        _servers.Clear();
    }

    public Task<long> CountSucceededAsync() => Task.FromResult(Storage.GetMonitoringApi().GetStatistics().Succeeded);

    public override object ActivateJob(Type jobType) => this;

    [AutomaticRetry(DelaysInSeconds = [1])]
    public void Run(string name, PerformContext context)
    {
        if (name.StartsWith(JobNames.Retried, StringComparison.Ordinal) && context.GetJobParameter<int>("RetryCount") == 0)
            throw new InvalidOperationException("The first attempt fails.");
        _completed.Enqueue(name);
    }

    public async ValueTask DisposeAsync()
    {
        await StopServersAsync();
        foreach (var connection in _connections) await connection.DisposeAsync();
    }

    /// <summary>Hangfire's calls block, and the nodes in this process need the thread pool.</summary>
    private static Task OnOwnThreadAsync(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private RedisStorage Connect(int port, RedisStorageOptions? options = null)
    {
        var connection = ConnectionMultiplexer.Connect($"127.0.0.1:{port},{_connectionOptions}");
        connection.ErrorMessage += (_, error) => _errors.Enqueue(error.Message);
        _connections.Add(connection);
        return new RedisStorage(connection, options);
    }

    private void Enqueue(string name)
    {
        var client = new BackgroundJobClient(Storage);
        try
        {
            // Hangfire supplies the context.
            if (name.StartsWith(JobNames.Delayed, StringComparison.Ordinal))
                client.Schedule<HangfireQueue>(queue => queue.Run(name, null!), TimeSpan.FromSeconds(1));
            else
                client.Enqueue<HangfireQueue>(queue => queue.Run(name, null!));
            _acknowledged.Enqueue(name);
        }
        catch (BackgroundJobClientException exception)
        {
            _errors.Enqueue($"{name}: {exception.GetBaseException().Message}");
        }
    }
}
