using System.Globalization;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs a randomized test with many seeds. The test's environment variable, such as <c>AKKAKV_STRONG_SEED=n</c>, runs only that seed and
/// prints its trace. The plural form, <c>AKKAKV_STRONG_SEEDS=n</c>, sets the number of seeds. <c>AKKAKV_FIRST_SEED=n</c> sets the first
/// seed, which defaults to 1.
/// </summary>
internal static class Seeds
{
    /// <summary>The run stops after this many seeds have failed.</summary>
    private const int FaultLimit = 10;

    /// <summary>Runs the seeds and reports those that fail.</summary>
    /// <param name="output">Receives the coverage counters.</param>
    /// <param name="variable">The environment variable that selects a single seed.</param>
    /// <param name="count">The default number of seeds.</param>
    /// <param name="run">Runs one seed, writes its trace to the callback if there is one, and returns its coverage counters.</param>
    /// <param name="expected">The coverage counters that must be nonzero.</param>
    public static void Run(
        ITestOutputHelper output, string variable, int count, Func<int, Action<string>?, IReadOnlyDictionary<string, int>> run, params string[] expected)
    {
        if (Number(variable) is { } only)
        {
            run(only, output.WriteLine);
            return;
        }

        var coverage = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var faults = new List<string>();
        var (first, wanted) = (Number("AKKAKV_FIRST_SEED") ?? 1, Number($"{variable}S") ?? count);
        for (var seed = first; seed < first + wanted && faults.Count < FaultLimit; seed++)
        {
            try
            {
                foreach (var (what, times) in run(seed, null)) coverage[what] = coverage.GetValueOrDefault(what) + times;
            }
            catch (Exception fault)
            {
                faults.Add($"Seed {seed}: {(fault is SimulationFault ? fault.Message : fault)}");
            }
        }

        foreach (var (what, times) in coverage) output.WriteLine($"{times,9:N0} {what}");
        if (faults.Count > 0) throw new SimulationFault($"{string.Join('\n', faults)}\nSet {variable}=n to print the trace of seed n.");
        Assert.All(expected, what => Assert.True(coverage.GetValueOrDefault(what) > 0, $"No seed covered: {what}."));
    }

    /// <summary>Runs seeds with a planted bug until one fails. The test fails if no seed detects the bug.</summary>
    /// <param name="output">Receives the seed that failed.</param>
    /// <param name="mistake">The bug's display name.</param>
    /// <param name="seeds">The first and last seed.</param>
    /// <param name="run">Runs one seed with the bug.</param>
    public static void Find(ITestOutputHelper output, string mistake, (int First, int Last) seeds, Action<int> run)
    {
        for (var seed = seeds.First; seed <= seeds.Last; seed++)
        {
            try
            {
                run(seed);
            }
            catch (SimulationFault fault)
            {
                output.WriteLine($"Seed {seed}: {fault.Message}");
                return;
            }
        }

        Assert.Fail($"Seeds {seeds.First} to {seeds.Last} did not detect the planted bug {mistake}.");
    }

    /// <summary>The number in an environment variable, or null if there is none.</summary>
    public static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
