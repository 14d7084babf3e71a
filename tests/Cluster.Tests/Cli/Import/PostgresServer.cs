using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>A private PostgreSQL server on loopback for one test class. Does nothing if PostgreSQL is not installed.</summary>
public sealed class PostgresServer : IAsyncLifetime, IDisposable
{
    /// <summary>Contains characters that need escaping in a connection string or a URL.</summary>
    public const string Password = "p@ss;w'ord=100%";

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = LoopbackPorts.Reserve();
    private Process? _server;

    public static string? SkipReason => ExternalPrograms.SkipReason(Locate("initdb"), Locate("postgres"), Locate("pg_ctl"))
        ?? (Environment.IsPrivilegedProcess ? ExternalPrograms.SkipReason("chown", "setpriv") : null);

    public string Url => $"postgres://tester:{Uri.EscapeDataString(Password)}@127.0.0.1:{Port}/postgres";

    public string ConnectionString => $"Host=127.0.0.1;Port={Port};Username=tester;Password=\"{Password}\";Database=postgres";

    public string Port => _port.ToString(CultureInfo.InvariantCulture);

    private string Data => Path.Combine(_folder.Path, "data");

    public async Task InitializeAsync()
    {
        if (SkipReason is not null)
            return;
        var password = _folder.Write("password", Password);
        if (Environment.IsPrivilegedProcess)
            await RunAsync("chown", "-R", "nobody", _folder.Path);
        string[] settings = ["--username=tester", $"--pwfile={password}", "--auth=scram-sha-256", "--no-sync", "--encoding=UTF8", "--locale=C"];
        await RunAsync([.. Command("initdb"), "-D", Data, .. settings]);
        _server = Start(
            [.. Command("postgres"), "-D", Data, "-p", Port, "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", "-c", "fsync=off"]);
        var log = new StringBuilder();
        while (await _server.StandardError.ReadLineAsync() is { } line)
        {
            log.AppendLine(line);
            if (!line.Contains("ready to accept connections", StringComparison.Ordinal))
                continue;
            // Drain the log so that the server never blocks on it.
            _ = _server.StandardError.ReadToEndAsync();
            return;
        }

        throw new InvalidOperationException("PostgreSQL did not start:\n" + log);
    }

    public async Task DisposeAsync()
    {
        if (_server is null)
            return;
        await RunAsync([.. Command("pg_ctl"), "stop", "-D", Data, "-m", "immediate"]);
        await _server.WaitForExitAsync();
    }

    public void Dispose()
    {
        _server?.Dispose();
        _folder.Dispose();
    }

    /// <summary>Debian installs the server programs outside the PATH.</summary>
    private static string Locate(string name) => Directory.Exists("/usr/lib/postgresql")
        ? Directory.GetFiles("/usr/lib/postgresql", name, SearchOption.AllDirectories).Max(StringComparer.Ordinal) ?? name
        : name;

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private static string[] Command(string name) => Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", Locate(name)]
        : [Locate(name)];

    private static async Task RunAsync(params string[] command)
    {
        using var process = Start(command);
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{string.Join(' ', command)} failed:\n{await output}{await error}");
    }

    private static Process Start(params string[] command)
    {
        var start = new ProcessStartInfo(command[0]) { RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = "/" };
        foreach (var word in command[1..])
            start.ArgumentList.Add(word);
        return Process.Start(start)!;
    }
}
