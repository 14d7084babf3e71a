using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>The emulated guest that <c>.ci/containers/prepare</c> builds. Each scenario boots its own, which uses one CPU.</summary>
internal static class Guest
{
    public const string Emulator = "qemu-system-x86_64";

    /// <summary>Runs a script in <c>.ci/containers</c>, and returns its output if it succeeds.</summary>
    public static async Task<string> RunAsync(string scenario, ITestOutputHelper output)
    {
        var folder = Environment.GetEnvironmentVariable("AKKAKV_GUEST")
            ?? throw new InvalidOperationException("Run '.ci/soak containers', or set AKKAKV_GUEST to a prepared directory.");
        var start = Command.StartInfo("bash", [$".ci/containers/{scenario}", folder], Command.Repository);

        var (exitCode, progress, errors) = await Command.TryRunAsync(start, limit: TimeSpan.FromHours(1));

        output.WriteLine(progress);
        Assert.True(exitCode == 0, errors);
        return progress;
    }
}
