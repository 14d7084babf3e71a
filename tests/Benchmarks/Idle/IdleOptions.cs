using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The idle suite's command-line options.</summary>
internal sealed record IdleOptions
{
    public const string Usage = """
        idle [--nodes N,M] [--settle N] [--seconds N] [--rounds N] [--release PATH] [--json FILE] [--directory DIR]
          --nodes      Comma-separated cluster sizes, each at least 3; the others are compared with the first (default 3,12)
          --settle     Seconds to wait after all nodes have started, before measuring (default 120)
          --seconds    Measurement time (default 60)
          --rounds     Number of rounds; each cluster runs once per round (default 1)
          --release    Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv)
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public IReadOnlyList<int> Sizes { get; init; } = [3, 12];

    public int SettleSeconds { get; init; } = 120;

    public int Seconds { get; init; } = 60;

    public int Rounds { get; init; } = 1;

    /// <summary>The full path of another build's node program, to be measured as an additional column.</summary>
    public string? ReleaseProgram { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static IdleOptions Parse(IReadOnlyList<string> args)
    {
        var options = new IdleOptions();
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--nodes" => options with { Sizes = [.. Next().Split(',').Select(size => Number(size, 3)).Distinct()] },
                "--settle" => options with { SettleSeconds = Number(Next(), 1) },
                "--seconds" => options with { Seconds = Number(Next(), 1) },
                "--rounds" => options with { Rounds = Number(Next(), 1) },
                "--release" => options with { ReleaseProgram = ExistingFile(Next()) },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        return options;
    }
}
