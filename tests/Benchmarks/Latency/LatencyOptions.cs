using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The latency suite's command-line options.</summary>
internal sealed record LatencyOptions
{
    public const string Usage = """
        latency [--events A,B] [--keys A,B] [--rate N] [--rows N] [--value-bytes N] [--calm N] [--seconds N] [--rounds N] [--http]
                [--program PATH] [--release PATH] [--etcd] [--plot FILE] [--samples FILE] [--json FILE] [--directory DIR]
          --events       Any of calm, pauses, hang, backup, hot-key (80 writers of one key), hotter-key (800), restart and
                         nice-restart, in the order to run (default: all)
          --keys         ordinary, strong or both (default: both)
          --rate         Requests per second, half of them writes (default 1000)
          --rows         Number of keys (default 100000)
          --value-bytes  Size of each value (default 2048)
          --calm         Seconds without a fault (default 240)
          --seconds      Length of the pauses, the hang and the hot keys (default 10)
          --rounds       Number of rounds; each system gets a new cluster in each round (default 3)
          --http         Use only HTTP, without direct connections to the owners
          --program      The build to measure, with the client beside it (akkakv.dll or akkakv; default: this build)
          --release      Add the column "AkkaKv release": the nodes and the client of another build
          --etcd         Add the column "etcd"; the pauses and the hang affect a follower
          --plot         Write the first round's latency over time to an SVG file
          --samples      Append every request to a CSV file: system, event, due time (monotonic seconds), kind, milliseconds, failure
          --json         Also write the results to a JSON file
          --directory    Data directory (default: the temporary directory)
        """;

    private static readonly string[] AllKeys = ["ordinary", "strong"];

    public IReadOnlyList<string> Events { get; init; } = LatencyEvents.Names;

    public IReadOnlyList<string> Keys { get; init; } = AllKeys;

    public int Rate { get; init; } = 1_000;

    public RowSet Rows { get; init; } = new(100_000, 2_048);

    public int CalmSeconds { get; init; } = 240;

    public int Seconds { get; init; } = 10;

    public int Rounds { get; init; } = 3;

    public bool IsHttpOnly { get; init; }

    public bool HasEtcd { get; init; }

    public string? Program { get; init; }

    public string? ReleaseProgram { get; init; }

    public string? PlotFile { get; init; }

    public string? SamplesFile { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static LatencyOptions Parse(IReadOnlyList<string> args)
    {
        var options = new LatencyOptions();
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--events" => options with { Events = Choose(Next(), LatencyEvents.Names) },
                "--keys" => options with { Keys = Choose(Next(), AllKeys) },
                "--rate" => options with { Rate = Number(Next()) },
                "--rows" => options with { Rows = options.Rows with { Rows = Number(Next()) } },
                "--value-bytes" => options with { Rows = options.Rows with { ValueBytes = Number(Next()) } },
                "--calm" => options with { CalmSeconds = Number(Next()) },
                "--seconds" => options with { Seconds = Number(Next()) },
                "--rounds" => options with { Rounds = Number(Next()) },
                "--http" => options with { IsHttpOnly = true },
                "--etcd" => options with { HasEtcd = true },
                "--program" => options with { Program = ExistingFile(Next()) },
                "--release" => options with { ReleaseProgram = ExistingFile(Next()) },
                "--plot" => options with { PlotFile = Next() },
                "--samples" => options with { SamplesFile = Next() },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        return options;
    }

    private static string[] Choose(string list, IReadOnlyList<string> known)
    {
        var chosen = list.Split(',');
        return chosen.Except(known).FirstOrDefault() is { } unknown
            ? throw new ArgumentException($"Unknown name '{unknown}'. Use any of {string.Join(", ", known)}.")
            : chosen;
    }
}
