using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Runs a load generator until it exits.</summary>
internal static class LoadProgram
{
    /// <summary>Returns the program's output.</summary>
    public static async Task<string> RunAsync(string program, string[] arguments, CancellationToken stop)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        await using var cancellation = stop.Register(process.Kill);
        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0 ? output[0].Trim() : throw new InvalidOperationException($"{program} failed: {output[1]}{output[0]}");
    }
}
