using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the collection suite.</summary>
internal sealed record CollectionOptions
{
    public const string Usage = """
        collections [--rounds N] [--seconds N] [--warm-up N] [--only jobs|scores] [--release PATH] [--steady MINUTES] [--rate N]
                    [--memory MIB] [--program PATH] [--json FILE] [--directory DIR]
          --rounds     Number of rounds; each system runs each workload once per round (default 3)
          --seconds    Measurement time (default 5)
          --warm-up    Seconds of each kind of load on AkkaKv before its first round (default 20)
          --only       jobs: BullMQ through one node. scores: the rate and disk writes of ZADD among a million members
          --release    Also measure BullMQ, HGET or --only scores on another build (akkakv.dll or akkakv)
          --program    Run this akkakv.dll or akkakv in the other AkkaKv columns (default: this build)
          --steady     Instead, run BullMQ for this long, with a node down for the third sixth of the time
          --rate       Jobs per second for --steady (default 500)
          --memory     Instead, check that collections of a million elements stay within this memory budget
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public int Rounds { get; init; } = 3;

    public int Seconds { get; init; } = 5;

    public int WarmUpSeconds { get; init; } = 20;

    public bool RunsOnlyJobs { get; init; }

    public bool RunsOnlyScores { get; init; }

    public string? Program { get; init; }

    public string? ReleaseProgram { get; init; }

    public int SteadyMinutes { get; init; }

    public int Rate { get; init; } = 500;

    public int BudgetMebibytes { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static CollectionOptions Parse(IReadOnlyList<string> args) => args.Chunk(2).Aggregate(new CollectionOptions(), (options, pair) => pair switch
    {
        ["--rounds", var text] => options with { Rounds = Number(text) },
        ["--seconds", var text] => options with { Seconds = Number(text) },
        ["--warm-up", var text] => options with { WarmUpSeconds = Number(text) },
        ["--only", "jobs"] => options with { RunsOnlyJobs = true },
        ["--only", "scores"] => options with { RunsOnlyScores = true },
        ["--program", var path] => options with { Program = ExistingFile(path) },
        ["--release", var path] => options with { ReleaseProgram = ExistingFile(path) },
        ["--steady", var text] => options with { SteadyMinutes = Number(text) },
        ["--rate", var text] => options with { Rate = Number(text) },
        ["--memory", var text] => options with { BudgetMebibytes = Number(text), Rounds = 1 },
        ["--json", var file] => options with { JsonFile = file },
        ["--directory", var directory] => options with { Directory = directory },
        _ => throw new ArgumentException($"Unknown or incomplete option {pair[0]}.\n{Usage}"),
    });
}
