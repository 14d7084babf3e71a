using System.Globalization;

namespace AkkaKv.Testing;

/// <summary>Runs randomized tests. A failure reports its seed so that it can be reproduced.</summary>
public static class Seeded
{
    /// <summary>Runs a test with each seed from 1 to <paramref name="last"/>.</summary>
    public static void Run(int last, Action<int> test) => Run(Enumerable.Range(1, last), test);

    /// <summary>Runs a test with each of these seeds.</summary>
    public static void Run(IEnumerable<int> seeds, Action<int> test)
    {
        foreach (var seed in seeds)
        {
            try
            {
                test(seed);
            }
            catch (Exception failure)
            {
                throw Named(seed, failure);
            }
        }
    }

    /// <summary>Runs an asynchronous test with each seed from 1 to <paramref name="last"/>.</summary>
    public static async Task RunAsync(int last, Func<int, Task> test)
    {
        for (var seed = 1; seed <= last; seed++) await RunOnceAsync(seed, _ => test(seed)).ConfigureAwait(false);
    }

    /// <summary>Runs a test with one seed.</summary>
    public static async Task RunOnceAsync(int seed, Func<Random, Task> test)
    {
        try
        {
            await test(new Random(seed)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            throw Named(seed, failure);
        }
    }

    /// <summary>The seeds that <c>.ci/simulate</c> has selected, or else those from 1 to <paramref name="last"/>.</summary>
    public static int[] Selected(int last) =>
        Number("AKKAKV_SEED") is { } only ? [only] : [.. Enumerable.Range(Number("AKKAKV_FIRST_SEED") ?? 1, Number("AKKAKV_SEEDS") ?? last)];

    /// <summary>The number in an environment variable, or null if there is none.</summary>
    public static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static InvalidOperationException Named(int seed, Exception failure) => new($"Seed {seed}: {failure.Message}", failure);
}
