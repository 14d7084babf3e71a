namespace AkkaKv.Testing;

/// <summary>A private Valkey server on loopback that keeps nothing on disk.</summary>
public sealed class ValkeyProcess : IAsyncDisposable
{
    public const string Program = "valkey-server";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkakv-valkey-");
    private readonly ChildProcess _process;

    private ValkeyProcess(int port, string[] arguments)
    {
        Port = port;
        string[] all = ["--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", _folder.FullName, .. arguments];
        _process = new ChildProcess([Program, .. all]);
    }

    public int Port { get; }

    /// <summary>Starts a server, and waits until it accepts connections.</summary>
    public static async Task<ValkeyProcess> StartAsync(int port, params string[] arguments)
    {
        var server = new ValkeyProcess(port, arguments);
        try
        {
            await server._process.WaitForLineAsync("Ready to accept connections", Eventually.Limit);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}
