using System.Diagnostics;

namespace AkkaKv.Testing;

/// <summary>A private Valkey server on loopback that keeps nothing on disk.</summary>
public sealed class ValkeyProcess : IAsyncDisposable
{
    public const string Program = "valkey-server";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkakv-valkey-");
    private readonly Process _process;

    private ValkeyProcess(int port, string[] arguments)
    {
        Port = port;
        string[] all = ["--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", _folder.FullName, .. arguments];
        _process = Process.Start(new ProcessStartInfo(Program, all) { RedirectStandardOutput = true })!;
    }

    public int Port { get; }

    /// <summary>Starts a server, and waits until it accepts connections.</summary>
    public static async Task<ValkeyProcess> StartAsync(int port, params string[] arguments)
    {
        var server = new ValkeyProcess(port, arguments);
        var (output, log) = (server._process.StandardOutput, "");
        while (await output.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            log += line + "\n";
            if (!line.Contains("Ready to accept connections", StringComparison.Ordinal)) continue;
            // Drain the log so that the server never blocks on it.
            _ = output.ReadToEndAsync();
            return server;
        }

        await server.DisposeAsync().ConfigureAwait(false);
        throw new InvalidOperationException($"Valkey did not start:\n{log}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync().ConfigureAwait(false);
        _process.Dispose();
        _folder.Delete(recursive: true);
    }
}
