using System.Diagnostics;

namespace AkkaKv.Testing;

/// <summary>Runs other programs to completion.</summary>
public static class Command
{
    /// <summary>The folder of the repository in which the tests were built.</summary>
    public static string Repository { get; } = FindRepository();

    /// <summary>Runs a program in a folder, and returns what it printed. Throws with all of its output if it fails.</summary>
    public static async Task<string> RunAsync(string folder, string program, params string[] arguments)
    {
        var (exitCode, output, error) = await TryRunAsync(StartInfo(program, arguments, folder), limit: Timeout.InfiniteTimeSpan);
        return exitCode == 0
            ? output
            : throw new InvalidOperationException($"'{program} {string.Join(' ', arguments)}' exited with {exitCode}.\n{output}\n{error}");
    }

    /// <summary>Runs a program that may fail. Kills it and throws if it exceeds the limit, which defaults to two minutes.</summary>
    public static async Task<(int ExitCode, string Output, string Error)> TryRunAsync(
        ProcessStartInfo start, string input = "", TimeSpan? limit = null)
    {
        using var process = Process.Start(start)!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        try
        {
            await process.WaitForExitAsync().WaitAsync(limit ?? TimeSpan.FromMinutes(2));
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            // An orphaned descendant can keep the pipes open.
            var log = string.Join('\n', await Eventually.CompletesAsync(Task.WhenAll(output, error), $"{start.FileName} is killed"));
            throw new TimeoutException($"'{start.FileName} {string.Join(' ', start.ArgumentList)}' timed out.\n{log}");
        }

        return (process.ExitCode, await output, await error);
    }

    /// <summary>Describes a process whose standard streams are redirected.</summary>
    public static ProcessStartInfo StartInfo(string program, IEnumerable<string> arguments, string folder = "") => new(program, arguments)
    {
        WorkingDirectory = folder,
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    };

    /// <summary>Runs a quiet program in the repository, and returns whether it exited with 0.</summary>
    public static bool Succeeds(string program, params string[] arguments)
    {
        using var process = Process.Start(StartInfo(program, arguments, Repository))!;
        process.WaitForExit();
        return process.ExitCode == 0;
    }

    private static string FindRepository()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "AkkaKv.sln"))) folder = folder.Parent!;
        return folder.FullName;
    }
}
