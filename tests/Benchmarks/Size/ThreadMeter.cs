using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>Measures the CPU time of the nodes' threads from its creation on.</summary>
internal sealed class ThreadMeter(AkkaKvServers servers)
{
    private const string JitThread = ".NET Tiered";

    private readonly Dictionary<string, (string Name, double Seconds)> _before = Read(servers);
    private readonly double _totalBefore = servers.CpuSeconds;

    /// <summary>The CPU seconds so far: in total, and of the event loops, the commit logs and the JIT compiler.</summary>
    /// <remarks>A thread that has ended counts only toward the total. The JIT's thread ends after four idle seconds.</remarks>
    public (double Total, double Loops, double Logs, double Jit) Elapsed()
    {
        var total = servers.CpuSeconds - _totalBefore;
        var threads = Read(servers);
        return (total, Of("akkakv-loop"), Of("log of"), Of(JitThread));

        double Of(string prefix) => threads.Where(thread => thread.Value.Name.StartsWith(prefix, StringComparison.Ordinal))
            .Sum(thread => thread.Value.Seconds - _before.GetValueOrDefault(thread.Key).Seconds);
    }

    /// <summary>The thread that has used the most CPU time in a process so far, and its fraction of that of all running threads.</summary>
    /// <remarks>The JIT compiler's thread is left out of both, because it is busy only while the process warms up.</remarks>
    public (string Name, double Share) BusiestOf(ServerProcess process)
    {
        var threads = Read(servers).Where(thread => thread.Key.StartsWith($"/proc/{process.Id}/", StringComparison.Ordinal))
            .Where(thread => !thread.Value.Name.StartsWith(JitThread, StringComparison.Ordinal))
            .Select(thread => (thread.Value.Name, Seconds: thread.Value.Seconds - _before.GetValueOrDefault(thread.Key).Seconds)).ToList();
        var busiest = threads.MaxBy(thread => thread.Seconds);
        return (busiest.Name.TrimEnd(), busiest.Seconds / threads.Sum(thread => thread.Seconds));
    }

    private static Dictionary<string, (string Name, double Seconds)> Read(AkkaKvServers servers)
    {
        var threads = new Dictionary<string, (string, double)>();
        foreach (var folder in servers.Running.SelectMany(process => Directory.GetDirectories($"/proc/{process.Id}/task")))
        {
            try
            {
                var nanoseconds = long.Parse(File.ReadAllText($"{folder}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
                threads[folder] = (File.ReadAllText($"{folder}/comm"), nanoseconds / 1e9);
            }
            catch (IOException)
            {
                // The thread has just ended.
            }
        }

        return threads;
    }
}
