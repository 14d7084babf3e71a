using System.Net;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Prevents one-second stalls of <c>WAITAOF</c>. The primary asks the replicas for their offsets when a client starts waiting, and a
/// replica responds before it syncs the writes that arrived with that request. A write is therefore released by a later write's request.
/// Once all writers are waiting, there is no later request, and they wait for the replicas' periodic acknowledgement. When no write has
/// completed for a millisecond, this class triggers another request from its own connection.
/// </summary>
internal sealed class AcknowledgementPoller : IAsyncDisposable
{
    private const long BusyIntervalNanoseconds = 1_000_000;
    private const long IdleIntervalNanoseconds = 20_000_000;

    /// <summary>The poller slows down after this many intervals without writes.</summary>
    private const int BusyIntervals = 100;

    private readonly PlainConnection _connection;
    private readonly Task _polling;
    private long _started;
    private long _completed;
    private volatile bool _isStopping;

    public AcknowledgementPoller(IPEndPoint primary)
    {
        _connection = new PlainConnection(primary);
        _polling = Task.Factory.StartNew(Poll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    public void CountStarted() => Interlocked.Increment(ref _started);

    public void CountCompleted() => Interlocked.Increment(ref _completed);

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await _polling;
        _connection.Dispose();
    }

    private void Poll()
    {
        for (var idleIntervals = 0; !_isStopping;)
        {
            var (completed, started) = (Volatile.Read(ref _completed), Volatile.Read(ref _started));
            var interval = idleIntervals < BusyIntervals ? BusyIntervalNanoseconds : IdleIntervalNanoseconds;
            MonotonicClock.WaitUntil(MonotonicClock.Now + interval);
            idleIntervals = Volatile.Read(ref _started) == completed ? Math.Min(idleIntervals + 1, BusyIntervals) : 0;
            if (started == completed || Volatile.Read(ref _completed) != completed)
                continue;

            // Waiting for more replicas than exist always blocks, which is what makes the primary send its request.
            ValkeyCommands.WriteWait(_connection.Request, ValkeyServers.Replicas + 1, timeoutMilliseconds: 1);
            _connection.ExchangeAsync(received => ValkeyCommands.Parse(received, sets: 0, replicas: 0)).AsTask().Wait();
        }
    }
}
