using System.Threading.Channels;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Acknowledges a write once the primary and one replica have fsynced it, as AkkaKv does with W=2. <c>WAITAOF</c> blocks its connection, so
/// writes cannot use a multiplexer. Reads do use one, and the primary serves them.
/// </summary>
internal abstract class ValkeyDriver(ValkeyServers servers, IClusterDriver reader, ConnectionPool pool) : IClusterDriver
{
    private readonly AcknowledgementPoller _poller = new(servers.Primary);

    public int? Connections => null;

    protected ConnectionPool Pool { get; } = pool;

    public abstract ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w);

    public ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r) => reader.GetAsync(lane, key, r);

    public virtual async ValueTask DisposeAsync()
    {
        await _poller.DisposeAsync();
        Pool.Dispose();
        await reader.DisposeAsync();
    }

    /// <summary>Appends <c>WAITAOF</c> to the buffered writes, sends them together, and returns the connection to the pool.</summary>
    protected async ValueTask<Answer> CommitAsync(PlainConnection connection, int sets, int w)
    {
        ValkeyCommands.WriteWait(connection.Request, replicas: w - 1, (int)IClusterDriver.Timeout.TotalMilliseconds);
        _poller.CountStarted();
        var answer = await connection.ExchangeAsync(received => ValkeyCommands.Parse(received, sets, w - 1)).ConfigureAwait(false);
        _poller.CountCompleted();
        Pool.Return(connection);
        return answer;
    }
}

/// <summary>Sends each <c>SET</c> with its own <c>WAITAOF</c>, and uses one connection per write in flight.</summary>
internal sealed class PooledValkeyDriver(ValkeyServers servers, IClusterDriver reader, ConnectionPool pool)
    : ValkeyDriver(servers, reader, pool)
{
    public static async Task<IClusterDriver> ConnectAsync(ValkeyServers servers, IReadOnlyList<int> concurrencies) =>
        new PooledValkeyDriver(
            servers,
            await PipelinedRedisDriver.ConnectAsync([servers.Primary]),
            await ConnectionPool.ConnectAsync([servers.Primary], Math.Max(ClusterWorkloads.PlainConnections, concurrencies[^1])));

    public override async ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w)
    {
        var connection = await Pool.RentAsync().ConfigureAwait(false);
        ValkeyCommands.WriteSet(connection.Request, key.Span, value.Span);
        return await CommitAsync(connection, sets: 1, w).ConfigureAwait(false);
    }
}

/// <summary>
/// Group commit in the client: the writes that queue up while all connections are busy share one <c>WAITAOF</c>. Each write is as durable
/// as with <see cref="PooledValkeyDriver"/>.
/// </summary>
internal sealed class BatchedValkeyDriver : ValkeyDriver
{
    private const int PoolSize = 4;
    private const int BatchLimit = 256;

    /// <summary>Bounded by the workload's number of requests in flight.</summary>
    private readonly Channel<PendingWrite> _queue =
        Channel.CreateUnbounded<PendingWrite>(new UnboundedChannelOptions { SingleReader = true });

    private readonly Task _sending;

    private BatchedValkeyDriver(ValkeyServers servers, IClusterDriver reader, ConnectionPool pool)
        : base(servers, reader, pool) => _sending = SendBatchesAsync();

    public static async Task<IClusterDriver> ConnectAsync(ValkeyServers servers) => new BatchedValkeyDriver(
        servers,
        await PipelinedRedisDriver.ConnectAsync([servers.Primary]),
        await ConnectionPool.ConnectAsync([servers.Primary], PoolSize));

    public override ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w)
    {
        var write = new PendingWrite(key, value, w, new TaskCompletionSource<Answer>());
        return _queue.Writer.TryWrite(write) ? new(write.Outcome.Task) : new(Answer.Failed("Disposed"));
    }

    public override async ValueTask DisposeAsync()
    {
        _queue.Writer.Complete();
        await _sending;
        await base.DisposeAsync();
    }

    private async Task SendBatchesAsync()
    {
        while (await _queue.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            var connection = await Pool.RentAsync().ConfigureAwait(false);
            var batch = new List<PendingWrite>();
            while (batch.Count < BatchLimit && _queue.Reader.TryRead(out var write))
            {
                ValkeyCommands.WriteSet(connection.Request, write.Key.Span, write.Value.Span);
                batch.Add(write);
            }

            _ = CompleteAsync(connection, batch);
        }
    }

    private async Task CompleteAsync(PlainConnection connection, List<PendingWrite> batch)
    {
        var answer = await CommitAsync(connection, batch.Count, batch.Max(write => write.W)).ConfigureAwait(false);
        foreach (var write in batch)
            write.Outcome.SetResult(answer);
    }

    private readonly record struct PendingWrite(
        ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, int W, TaskCompletionSource<Answer> Outcome);
}
