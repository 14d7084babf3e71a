using AkkaKv.Testing;
using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The watch suite's command-line options.</summary>
internal sealed record WatchOptions
{
    public const string Usage = """
        watch [--watchers N] [--only WORKLOAD] [--systems A,B] [--warm-up N] [--seconds N] [--rounds N] [--quick] [--json FILE]
          --watchers   Number of watchers (default 10000). "AkkaKv SSE" needs as many file descriptors
          --only       One workload: keys, key or prefix (default: all)
          --systems    Comma-separated systems: AkkaKv, AkkaKv strong, AkkaKv SSE, etcd (default: all that are installed)
          --warm-up    Seconds of writes before the watchers start, and again before measuring (default 3)
          --seconds    Measurement time (default 5)
          --rounds     Number of rounds; each measurement has a new cluster (default 1)
          --quick      A smoke test with 100 watchers
          --json       Also write the results to a JSON file
        """;

    public int Watchers { get; init; } = 10_000;

    public IReadOnlyList<WatchWorkload> Workloads { get; init; } = WatchWorkload.All;

    public IReadOnlyList<string> Systems { get; init; } =
        [.. WatchSystem.Names.Where(name => name != WatchSystem.Etcd || ExternalPrograms.Find(EtcdServers.Program) is not null)];

    public int WarmUpSeconds { get; init; } = 3;

    public int Seconds { get; init; } = 5;

    public int Rounds { get; init; } = 1;

    public string? JsonFile { get; init; }

    public static WatchOptions Parse(IReadOnlyList<string> args)
    {
        var options = new WatchOptions();
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--watchers" => options with { Watchers = Number(Next()) },
                "--only" => options with { Workloads = [One(WatchWorkload.All, workload => workload.Name, Next())] },
                "--systems" => options with { Systems = [.. Next().Split(',').Select(name => One(WatchSystem.Names, known => known, name))] },
                "--warm-up" => options with { WarmUpSeconds = Number(Next()) },
                "--seconds" => options with { Seconds = Number(Next()) },
                "--rounds" => options with { Rounds = Number(Next()) },
                "--quick" => options with { Watchers = 100, WarmUpSeconds = 1, Seconds = 1 },
                "--json" => options with { JsonFile = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        return options;
    }

    private static T One<T>(IEnumerable<T> choices, Func<T, string> nameOf, string name) =>
        choices.FirstOrDefault(choice => nameOf(choice) == name) ?? throw new ArgumentException($"Unknown name '{name}'.\n{Usage}");
}
