using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the limit suite.</summary>
internal sealed record LimitOptions
{
    public const string Usage = """
        limits [--only A,B] [--percent N,M] [--program PATH] [--port N] [--json FILE] [--directory DIR]
          --only       Comma-separated cases: keys, chain, commands, values, zadd, store, reply, trim, lrem (default: all)
          --percent    Comma-separated sizes, in percent of each limit (default 10,100,200)
          --program    Run this akkakv.dll or akkakv (default: this build)
          --port       The first of the nodes' 12 ports (default: free ports)
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public IReadOnlyList<string> Cases { get; init; } = [.. LimitCases.All.Keys];

    public IReadOnlyList<int> Percentages { get; init; } = [10, 100, 200];

    public string? Program { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static LimitOptions Parse(IReadOnlyList<string> args) => args.Chunk(2).Aggregate(new LimitOptions(), (options, pair) => pair switch
    {
        ["--only", var text] => options with { Cases = [.. text.Split(',').Select(KnownCase)] },
        ["--percent", var text] => options with { Percentages = [.. text.Split(',').Select(part => Number(part, 1, 400)).Distinct().Order()] },
        ["--program", var path] => options with { Program = ExistingFile(path) },
        ["--port", var text] => options with { FirstPort = Number(text, 1_024, 65_000) },
        ["--json", var file] => options with { JsonFile = file },
        ["--directory", var directory] => options with { Directory = directory },
        _ => throw new ArgumentException($"Unknown or incomplete option {pair[0]}.\n{Usage}"),
    });

    private static string KnownCase(string name) =>
        LimitCases.All.ContainsKey(name) ? name : throw new ArgumentException($"Unknown case '{name}'.\n{Usage}");
}
