using System.Globalization;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// The seeds that last exposed the planted bugs, which <c>seeds.txt</c> lists. An outdated seed only makes the search longer. With
/// <c>AKKAKV_WRITE_SEEDS=1</c>, each search updates the file.
/// </summary>
internal static class RecordedSeeds
{
    private const string Separator = " = ";

    private static readonly string FilePath = Path.Combine(Command.Repository, "tests", "Simulation.Tests", "Planted", "seeds.txt");
    private static readonly Lock Gate = new();
    private static readonly SortedDictionary<string, int> ByBug = Read();

    public static int? Of(string bug)
    {
        lock (Gate) return ByBug.TryGetValue(bug, out var seed) ? seed : null;
    }

    public static void Record(string bug, int seed)
    {
        if (Environment.GetEnvironmentVariable("AKKAKV_WRITE_SEEDS") != "1") return;
        lock (Gate)
        {
            ByBug[bug] = seed;
            File.WriteAllText(FilePath, string.Concat(ByBug.Select(entry => $"{entry.Key}{Separator}{entry.Value}\n")));
        }
    }

    private static SortedDictionary<string, int> Read()
    {
        var seeds = File.ReadLines(FilePath)
            .Select(line => line.Split(Separator))
            .ToDictionary(fields => fields[0], fields => int.Parse(fields[1], CultureInfo.InvariantCulture));
        return new SortedDictionary<string, int>(seeds, StringComparer.Ordinal);
    }
}
