using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaKv.Benchmarks;

/// <summary>Describes the machine, as context for the results.</summary>
internal static class Machine
{
    private static readonly Lazy<string> CommitAtFirstUse = new(ReadCommit);

    /// <summary>The program that runs an assembly.</summary>
    public static string Dotnet { get; } = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";

    public static string Describe()
    {
        var model = Value("/proc/cpuinfo", "model name") ?? "unknown CPU";
        var memory = long.Parse((Value("/proc/meminfo", "MemTotal") ?? "0 kB").Split(' ')[0]) / (1 << 20);
        return $"{Environment.ProcessorCount} x {model}, {memory} GiB, {RuntimeInformation.OSDescription}, {RuntimeInformation.FrameworkDescription}";
    }

    /// <summary>The load average of the last minute: what else the machine was doing.</summary>
    public static string Load() => File.ReadAllText("/proc/loadavg").Split(' ')[0];

    /// <summary>The idle time of all CPUs since the machine started.</summary>
    public static double IdleSeconds() => double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[1]);

    public static string Commit() => CommitAtFirstUse.Value;

    private static string ReadCommit()
    {
        try
        {
            using var git = Process.Start(new ProcessStartInfo("git", ["describe", "--always", "--dirty", "--abbrev=12"])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                WorkingDirectory = AppContext.BaseDirectory,
            })!;
            return git.StandardOutput.ReadToEnd().Trim() is { Length: > 0 } commit ? commit : "unknown";
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return "unknown";
        }
    }

    private static string? Value(string file, string name) => File.ReadLines(file)
        .FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal))?.Split(':', 2)[1].Trim();
}
