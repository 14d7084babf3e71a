using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Checks which libraries an import loads, which requires a separate process.</summary>
[Soak("tools")]
public sealed class ImportProcessTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Import_should_load_database_and_csv_libraries_only_when_needed()
    {
        if (!OperatingSystem.IsLinux()) return;
        await using var server = await FakeServer.OpenAsync();
        var loaded = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var start = new ProcessStartInfo("dotnet") { RedirectStandardInput = true, RedirectStandardOutput = true };
        foreach (var word in new[] { Path.Combine(AppContext.BaseDirectory, "akkakv.dll"), "import", "-", "--server", server.Address.ToString() })
            start.ArgumentList.Add(word);
        using var import = Process.Start(start)!;
        server.Script = async (_, _) =>
        {
            loaded.TrySetResult(await File.ReadAllTextAsync($"/proc/{import.Id.ToString(CultureInfo.InvariantCulture)}/maps"));
            return false;
        };

        await import.StandardInput.WriteAsync("name\tjohn\n");
        await import.StandardInput.FlushAsync();
        var files = await loaded.Task.WaitAsync(Limit);
        import.StandardInput.Close();
        await import.WaitForExitAsync();

        Assert.Equal((0, "john"), (import.ExitCode, Encoding.UTF8.GetString(server.Store["name"]!)));
        Assert.Contains("akkakv.dll", files, StringComparison.Ordinal);
        foreach (var library in new[] { "Npgsql", "SqlClient", "Sqlite", "CsvHelper" })
            Assert.DoesNotContain(library, files, StringComparison.Ordinal);
    }

    /// <summary>The SQL Server driver requires cultures, which the program enables only for that driver.</summary>
    [Fact]
    public async Task Import_should_try_to_connect_to_sql_server()
    {
        var port = LoopbackPorts.Reserve().ToString(CultureInfo.InvariantCulture);

        await using var import = AkkaKvProcess.Start(
            "import", "--sql", $"Server=tcp:127.0.0.1,{port};User Id=sa;Password=secret;Connect Timeout=1;ConnectRetryCount=0", "--table", "people");

        Assert.Equal(1, await import.WaitForExitAsync(Limit));
        Assert.Contains("SQL Server connection failed: A network-related", import.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", import.Log, StringComparison.Ordinal);
    }
}
