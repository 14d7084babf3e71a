using System.Diagnostics;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs other programs to completion.</summary>
internal static class Command
{
    /// <summary>The folder of the repository in which the tests were built.</summary>
    public static string Repository { get; } = FindRepository();

    /// <summary>Runs a program in a folder, and returns what it printed. Throws with all of its output if it fails.</summary>
    public static async Task<string> RunAsync(string folder, string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true };
        using var process = Process.Start(start)!;
        var (said, complained) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return process.ExitCode == 0
            ? await said
            : throw new InvalidOperationException($"'{program} {string.Join(' ', arguments)}' ended with {process.ExitCode}.\n{await said}\n{await complained}");
    }

    /// <summary>Runs a quiet program in the repository, and returns whether it exited with 0.</summary>
    public static bool Succeeds(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = Repository, RedirectStandardError = true };
        using var process = Process.Start(start)!;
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
