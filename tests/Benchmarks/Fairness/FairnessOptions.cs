namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the fairness suite.</summary>
internal sealed record FairnessOptions
{
    public const string Usage = """
        fairness [--only INTERFACE] [--seconds N] [--rounds N] [--warm-up N] [--program PATH] [--release PATH] [--json FILE]
          --only     Run only lanes, HTTP, Redis or actors
          --seconds  Length of a round (default 10)
          --rounds   Number of rounds per interface (default 3)
          --warm-up  Seconds of load before each interface is measured (default 30)
          --program  Run this akkakv.dll or akkakv, such as a ReadyToRun publish, instead of this build
          --release  Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv)
          --json     Also write the results to a JSON file
        """;

    public string Only { get; init; } = "";

    public int Seconds { get; init; } = 10;

    public int Rounds { get; init; } = 3;

    public int WarmUpSeconds { get; init; } = 30;

    public string? Program { get; init; }

    public string? ReleaseProgram { get; init; }

    public string? JsonFile { get; init; }

    public IEnumerable<string> Interfaces => FairnessClient.Interfaces.Where(name => name.Contains(Only, StringComparison.OrdinalIgnoreCase));

    public static FairnessOptions Parse(IReadOnlyList<string> args) => args.Chunk(2).Aggregate(new FairnessOptions(), (options, pair) => pair switch
    {
        ["--only", var name] => options with { Only = name },
        ["--seconds", var seconds] => options with { Seconds = OptionValue.Number(seconds) },
        ["--rounds", var rounds] => options with { Rounds = OptionValue.Number(rounds) },
        ["--warm-up", var seconds] => options with { WarmUpSeconds = OptionValue.Number(seconds) },
        ["--program", var path] => options with { Program = OptionValue.ExistingFile(path) },
        ["--release", var path] => options with { ReleaseProgram = OptionValue.ExistingFile(path) },
        ["--json", var file] => options with { JsonFile = file },
        _ => throw new ArgumentException($"Unknown or incomplete option {pair[0]}.\n{Usage}"),
    });
}
