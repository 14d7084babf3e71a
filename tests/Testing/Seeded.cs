namespace AkkaKv.Testing;

/// <summary>Runs randomized tests. A failure reports its seed so that it can be reproduced.</summary>
public static class Seeded
{
    /// <summary>Runs a test with each seed from 1 to <paramref name="last"/>.</summary>
    public static void Run(int last, Action<int> test)
    {
        for (var seed = 1; seed <= last; seed++)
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

    private static InvalidOperationException Named(int seed, Exception failure) => new($"Seed {seed}: {failure.Message}", failure);
}
