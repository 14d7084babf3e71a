using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>What the quiet user has observed in one round. Errors include those at the onset of the flood.</summary>
internal sealed record QuietRound(double P50Milliseconds, double P99Milliseconds, long Errors, string? Failures);

/// <summary>Runs the quiet user in its own process, so that it does not wait for the flood's thread pool and garbage collections.</summary>
/// <remarks>The child reads its plan from the first line of its input, and runs a round for each further line.</remarks>
internal sealed class QuietUser(Process child) : IAsyncDisposable
{
    public const string Verb = "quiet-user";

    /// <summary>Returns once the user has logged in and sent its first requests.</summary>
    public static async Task<QuietUser> StartAsync(Plan plan, CancellationToken stop)
    {
        var host = Machine.Dotnet;
        // A real client does not wait for the servers' CPUs. Without the right to raise a priority, nice warns and continues.
        string[] arguments = ["-n", "-15", host, typeof(QuietUser).Assembly.Location, Verb];
        var start = new ProcessStartInfo("nice", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var user = new QuietUser(Process.Start(start)!);
        await user.ExchangeAsync(JsonSerializer.Serialize(plan), stop);
        return user;
    }

    public static async Task<int> RunChildAsync()
    {
        var plan = JsonSerializer.Deserialize<Plan>((await Console.In.ReadLineAsync())!)!;
        await using var client = await FairnessClient.ConnectAsync(plan.Interface, plan.Access, new NoServers(), isQuiet: true);
        await client.OfferAsync(plan.PerSecond, seconds: 2, CancellationToken.None);
        Console.WriteLine("ready");
        while (await Console.In.ReadLineAsync() is not null)
        {
            var result = await client.OfferAsync(plan.PerSecond, plan.Seconds, CancellationToken.None);
            var latencies = result.Steady.Latencies;
            var errors = result.Start.Failed + result.Steady.Failed;
            Console.WriteLine(JsonSerializer.Serialize(new QuietRound(latencies.MillisecondsAt(0.5), latencies.MillisecondsAt(0.99), errors, result.Failures)));
        }

        return 0;
    }

    public async Task<QuietRound> RunRoundAsync(CancellationToken stop) => JsonSerializer.Deserialize<QuietRound>(await ExchangeAsync("run", stop))!;

    public async ValueTask DisposeAsync()
    {
        child.StandardInput.Close();
        await child.WaitForExitAsync();
        child.Dispose();
    }

    private async Task<string> ExchangeAsync(string line, CancellationToken stop)
    {
        await child.StandardInput.WriteLineAsync(line.AsMemory(), stop);
        return await child.StandardOutput.ReadLineAsync(stop) ?? throw new InvalidOperationException("The quiet user's process has exited.");
    }

    internal sealed record Plan(string Interface, ClusterAccess Access, double PerSecond, int Seconds);

    /// <summary>The parent process watches the nodes.</summary>
    private sealed class NoServers : ServerGroup;
}
