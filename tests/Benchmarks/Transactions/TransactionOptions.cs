using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the transaction suite.</summary>
internal sealed record TransactionOptions
{
    public const string Usage = """
        transactions [--rounds N] [--seconds N] [--warm-up N] [--churn MINUTES] [--rate N] [--release PATH]
                     [--json FILE] [--directory DIR]
          --rounds     Number of rounds; each system runs each workload once per round (default 3)
          --seconds    Measurement time (default 10)
          --warm-up    Seconds of load on AkkaKv before the first round (default 45)
          --churn      Instead of comparing with etcd, create and delete keys for this long, and report each minute
          --rate       Transactions per second for --churn (default 500)
          --release    Also measure the nodes of another build (akkakv.dll or akkakv)
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public int Rounds { get; init; } = 3;

    public int Seconds { get; init; } = 10;

    public int WarmUpSeconds { get; init; } = 45;

    public int ChurnMinutes { get; init; }

    public int Rate { get; init; } = 500;

    public string? ReleaseProgram { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static TransactionOptions Parse(IReadOnlyList<string> args)
    {
        var options = new TransactionOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rounds", { } text) => options with { Rounds = Number(text) },
                ("--seconds", { } text) => options with { Seconds = Number(text) },
                ("--warm-up", { } text) => options with { WarmUpSeconds = Number(text) },
                ("--churn", { } text) => options with { ChurnMinutes = Number(text), Rounds = 1 },
                ("--rate", { } text) => options with { Rate = Number(text) },
                ("--release", { } path) => options with { ReleaseProgram = ExistingFile(path) },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = directory },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        return options;
    }
}
