using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the suite for feeds.</summary>
internal sealed record FeedOptions
{
    public const string Usage = """
        feeds [--rounds N] [--seconds N] [--warm-up N] [--keys N] [--only PART] [--program PATH] [--first-port N] [--json FILE] [--directory DIR]
          --rounds      Number of rounds; each measurement runs once per round (default 10)
          --seconds     Measurement time of the puts (default 1)
          --warm-up     Seconds of puts before the first round (default 70)
          --keys        Number of keys that a consumer catches up with, and that the larger resumed prefix has (default 100000)
          --only        Run only one part: puts, catch-up or resume
          --program     The akkakv executable or akkakv.dll to measure (default: this build)
          --first-port  The first of six consecutive ports (default: free ports)
          --json        Also write the results to a JSON file
          --directory   Data directory (default: the temporary directory)
        """;

    public int Rounds { get; init; } = 10;

    public int Seconds { get; init; } = 1;

    public int WarmUpSeconds { get; init; } = 70;

    public int Keys { get; init; } = 100_000;

    public string? Only { get; init; }

    public string? Program { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static FeedOptions Parse(IReadOnlyList<string> args)
    {
        var options = new FeedOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rounds", { } text) => options with { Rounds = Number(text) },
                ("--seconds", { } text) => options with { Seconds = Number(text) },
                ("--warm-up", { } text) => options with { WarmUpSeconds = Number(text) },
                ("--keys", { } text) => options with { Keys = Number(text) },
                ("--only", ("puts" or "catch-up" or "resume") and var part) => options with { Only = part },
                ("--program", { } path) => options with { Program = Path.GetFullPath(path) },
                ("--first-port", { } text) => options with { FirstPort = Number(text) },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = directory },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        return options;
    }
}
