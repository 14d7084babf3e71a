using StackExchange.Redis;

namespace AkkaKv.Benchmarks;

/// <summary>StackExchange.Redis, with two pipelined connections to each node's Redis listener.</summary>
internal sealed class MultiplexerDriver(ConnectionMultiplexer[] connections) : IClusterDriver
{
    public int? Connections => null;

    public static async Task<IClusterDriver> ConnectAsync(ClusterAccess access)
    {
        var connecting = access.Nodes.Concat(access.Nodes).Select(node => ConnectionMultiplexer.ConnectAsync(new ConfigurationOptions
        {
            EndPoints = { $"127.0.0.1:{node.RedisPort}" },
            User = access.User,
            Password = access.Password,
            ConnectTimeout = 30_000,
        }));
        return new MultiplexerDriver(await Task.WhenAll(connecting));
    }

    public ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w) =>
        AnswerAsync(DatabaseOf(lane).StringSetAsync(key.ToArray(), value), _ => Answer.Done);

    public ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r) =>
        AnswerAsync(DatabaseOf(lane).StringGetAsync(key.ToArray()), value => new Answer(value, null));

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in connections) await connection.DisposeAsync();
    }

    private static async ValueTask<Answer> AnswerAsync<T>(Task<T> command, Func<T, Answer> answer)
    {
        try
        {
            return answer(await command.ConfigureAwait(false));
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            return Answer.Failed(e.GetType().Name);
        }
    }

    private IDatabase DatabaseOf(int lane) => connections[lane % connections.Length].GetDatabase();
}
