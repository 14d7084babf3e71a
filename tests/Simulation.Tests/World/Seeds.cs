using System.Runtime.CompilerServices;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Runs a simulation with the seeds that <c>.ci/simulate</c> selects. A single seed prints its trace.</summary>
internal static class Seeds
{
    /// <summary>The run stops after this many seeds have failed.</summary>
    private const int FaultLimit = 10;

    /// <summary>Runs the seeds and reports those that fail.</summary>
    /// <param name="output">Receives the coverage counters.</param>
    /// <param name="name">The simulation's name in <c>.ci/simulations</c>.</param>
    /// <param name="count">The default number of seeds.</param>
    /// <param name="run">Runs one seed, writes its trace to the callback if there is one, and returns its coverage counters.</param>
    /// <param name="expected">The coverage counters that must be nonzero.</param>
    public static void Run(
        ITestOutputHelper output, string name, int count, Func<int, Action<string>?, IReadOnlyDictionary<string, int>> run, params string[] expected)
    {
        if (Seeded.Number("AKKAKV_SEED") is { } only)
        {
            run(only, output.WriteLine);
            return;
        }

        var coverage = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var faults = new List<string>();
        var seeds = Seeded.Selected(count);
        foreach (var seed in seeds.TakeWhile(_ => faults.Count < FaultLimit))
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
        if (faults.Count > 0) throw new SimulationFault($"{string.Join('\n', faults)}\nRun `.ci/simulate {name} SEED` to print a trace.");
        // Fewer seeds than the default need not reach every case.
        if (seeds.Length < count) return;
        Assert.All(expected, what => Assert.True(coverage.GetValueOrDefault(what) > 0, $"No seed covered: {what}."));
    }

    /// <summary>Runs seeds with a planted bug until one fails. The test fails if no seed detects the bug.</summary>
    /// <remarks>The search begins with the bug's seed in <see cref="RecordedSeeds"/>.</remarks>
    /// <param name="output">Receives the seed that failed.</param>
    /// <param name="mistake">The bug's display name, which is unique in its test class.</param>
    /// <param name="seeds">The first and last seed.</param>
    /// <param name="run">Runs one seed with the bug.</param>
    /// <param name="source">The file of the test class.</param>
    public static void Find(
        ITestOutputHelper output, string mistake, (int First, int Last) seeds, Action<int> run, [CallerFilePath] string source = "")
    {
        var name = $"{Path.GetFileNameWithoutExtension(source)}: {mistake}";
        var candidates = Enumerable.Sequence(seeds.First, seeds.Last, step: 1);
        if (RecordedSeeds.Of(name) is { } recorded) candidates = candidates.Prepend(recorded);
        foreach (var seed in candidates)
        {
            try
            {
                run(seed);
            }
            catch (SimulationFault fault)
            {
                output.WriteLine($"Seed {seed}: {fault.Message}");
                RecordedSeeds.Record(name, seed);
                return;
            }
        }

        Assert.Fail($"Seeds {seeds.First} to {seeds.Last} did not detect the planted bug {mistake}.");
    }
}
