using AkkaKv.Testing;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>A private Valkey server on loopback, with a client that has all rights.</summary>
internal sealed class ValkeyServer : IAsyncDisposable
{
    private ValkeyProcess _process;
    private ConnectionMultiplexer? _client;

    private ValkeyServer(ValkeyProcess process) => _process = process;

    public int Port => _process.Port;

    public string Url => $"redis://127.0.0.1:{Port}";

    public static async Task<ValkeyServer> StartAsync(params string[] arguments) =>
        new(await ValkeyProcess.StartAsync(LoopbackPorts.Reserve(), arguments));

    public IDatabase Database(int number = 0) =>
        (_client ??= ConnectionMultiplexer.Connect($"127.0.0.1:{Port},allowAdmin=true,asyncTimeout=60000,connectTimeout=60000"))
        .GetDatabase(number);

    /// <summary>Runs a command whose arguments are separated by spaces.</summary>
    public Task<RedisResult> CallAsync(string command, int database = 0) =>
        Database(database).ExecuteAsync(command.Split(' ')[0], [.. command.Split(' ').Skip(1)]);

    public async Task RestartAsync()
    {
        await DisposeAsync();
        _process = await ValkeyProcess.StartAsync(Port);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _client, null) is { } client) await client.DisposeAsync();
        await _process.DisposeAsync();
    }
}
