using System.Globalization;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>A private PostgreSQL server on loopback for one test class. Does nothing if PostgreSQL is not installed.</summary>
public sealed class PostgresServer : IAsyncLifetime, IDisposable
{
    /// <summary>Contains characters that need escaping in a connection string or a URL.</summary>
    public const string Password = "p@ss;w'ord=100%";

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = LoopbackPorts.Reserve();
    private ChildProcess? _server;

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
        await RunAsync([.. Unprivileged("initdb"), "-D", Data, .. settings]);
        _server = new ChildProcess(
            [.. Unprivileged("postgres"), "-D", Data, "-p", Port, "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", "-c", "fsync=off"],
            "/");
        await _server.WaitForLineAsync("ready to accept connections", Eventually.Limit);
    }

    public async Task DisposeAsync()
    {
        if (_server is null)
            return;
        await RunAsync([.. Unprivileged("pg_ctl"), "stop", "-D", Data, "-m", "immediate"]);
        await _server.WaitForExitAsync(Eventually.Limit);
        await _server.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Debian installs the server programs outside the PATH.</summary>
    private static string Locate(string name) => Directory.Exists("/usr/lib/postgresql")
        ? Directory.GetFiles("/usr/lib/postgresql", name, SearchOption.AllDirectories).Max(StringComparer.Ordinal) ?? name
        : name;

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private static string[] Unprivileged(string name) => Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", Locate(name)]
        : [Locate(name)];

    private static Task<string> RunAsync(params string[] command) => Command.RunAsync("/", command[0], command[1..]);
}
