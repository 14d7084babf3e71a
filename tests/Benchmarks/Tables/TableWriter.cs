using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>Runs the commands of a <see cref="BenchmarkPage"/> one at a time, and rewrites its tables if all of them succeed.</summary>
internal static class TableWriter
{
    public const string Usage = """
        tables PAGE RESULTS
          Run the commands of a page of the manual, and rewrite its tables. The directory RESULTS keeps the results of each build, so a
          second run repeats only the commands that have failed or changed
        """;

    private const double BusyCores = 0.2;
    private const int QuietWaitSeconds = 60;

    public static async Task<int> RunAsync(string path, string folder)
    {
        Directory.CreateDirectory(folder);
        var page = new BenchmarkPage(await File.ReadAllTextAsync(path));
        var build = string.Concat(Directory.GetFiles(AppContext.BaseDirectory, "*.dll").Where(IsProduct).Order().Select(File.ReadAllBytes).Select(HashOf));
        Dictionary<string, SuiteResult> results = [];
        foreach (var command in page.Commands)
        {
            var file = Path.Combine(folder, HashOf(Encoding.UTF8.GetBytes(build + Machine.Describe() + command)) + ".json");
            if (File.Exists(file) || await TryMeasureAsync(command, file))
                results[command] = JsonSerializer.Deserialize<SuiteResult>(await File.ReadAllTextAsync(file), JsonSerializerOptions.Web)!;
        }

        if (page.Commands.Except(results.Keys).ToList() is [_, ..] failed)
        {
            await Console.Error.WriteLineAsync($"{path} is unchanged, because these failed. Run again to repeat them.\n{string.Join('\n', failed)}");
            return 1;
        }

        // A published build has "+COMMIT" after its version.
        var version = FileVersionInfo.GetVersionInfo(Path.Combine(AppContext.BaseDirectory, "akkakv.dll")).ProductVersion?.Split('+')[0];
        await File.WriteAllTextAsync(path, page.Fill($"Version {version} on {Machine.Describe()}.", results));
        return 0;
    }

    private static bool IsProduct(string assembly) =>
        Path.GetFileName(assembly).StartsWith("akkakv", StringComparison.OrdinalIgnoreCase) && assembly != typeof(TableWriter).Assembly.Location;

    private static string HashOf(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes))[..16];

    private static async Task<bool> TryMeasureAsync(string command, string file)
    {
        await Console.Error.WriteLineAsync($"{DateTime.Now:T} bench {command}");
        if (!await BecomesQuietAsync())
        {
            await Console.Error.WriteLineAsync("Other programs are using the CPUs. Stop them first.");
            return false;
        }

        var draft = file + ".new";
        string[] arguments = [typeof(TableWriter).Assembly.Location, .. BenchmarkPage.WordsOf(command), "--json", draft];
        using var suite = Process.Start(Machine.Dotnet, arguments);
        await suite.WaitForExitAsync();
        if (suite.ExitCode == 0) File.Move(draft, file);
        return suite.ExitCode == 0;
    }

    private static async Task<bool> BecomesQuietAsync()
    {
        using var second = new PeriodicTimer(TimeSpan.FromSeconds(1));
        for (var waited = 0; waited < QuietWaitSeconds; waited++)
        {
            var idle = Machine.IdleSeconds();
            await second.WaitForNextTickAsync();
            if (Machine.IdleSeconds() - idle > Environment.ProcessorCount - BusyCores) return true;
        }

        return false;
    }
}
