using AkkaKv.Storage;

namespace AkkaKv.Benchmarks;

/// <summary>Loads three nodes once, and runs each part and build on a copy of their data directories.</summary>
internal sealed class ScaleSuite(ScaleOptions options, Report report, string root, CancellationToken stop)
{
    private static readonly TimeSpan LoadLimit = TimeSpan.FromDays(1);

    /// <summary>Every key begins with a hexadecimal digit.</summary>
    private static readonly string AllKeysStrong =
        $"cluster.consistency.strong = [{string.Join(", ", "0123456789abcdef".Select(digit => $"\"{digit}\""))}]";

    private readonly LargeOptions _clusterOptions =
        LargeOptions.Parse(["--limit", "verify=3"]) with { ValueBytes = options.ValueBytes };

    private string Loaded => Path.Combine(
        options.KeptDirectory ?? root, $"{options.Keys}-{options.Rows}-{options.ValueBytes}-{options.Partitions}-{options.FirstPort}");

    /// <summary>The settings of the first ring.</summary>
    private string RingSettings =>
        $"cluster.partitions = {options.Partitions}\n{(options.Keys == "strong" ? AllKeysStrong : "")}\n";

    private string Running => Path.Combine(root, "running");

    public static Task<int> RunAsync(ScaleOptions options)
    {
        var report = new Report(new ReportHead(options.Parts, [.. options.Systems.Distinct().Order()], Rounds: 1, options));
        var root = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, root, options.JsonFile, stop => new ScaleSuite(options, report, root, stop).RunPartsAsync());
    }

    private async Task RunPartsAsync()
    {
        if (!Directory.Exists(Loaded))
            await LoadAsync();
        foreach (var part in options.Parts)
        {
            foreach (var system in options.Systems)
            {
                CopyLoadedNodes();
                await RunPartAsync(part, system);
                Directory.Delete(Running, recursive: true);
            }
        }
    }

    private async Task LoadAsync()
    {
        var log = new FigureLog(report, "setup", jsonFile: null) { Table = $"{options.Rows} rows" };
        // A release cannot open the directories of a later build.
        await using (var cluster = await StartAsync(options.ReleaseProgram ?? options.Program, "", log))
        {
            log.Progress("loading");
            await cluster.SweepAsync(options.Rows, LoadLimit, row => cluster.Client.InsertAsync(row));
            await cluster.SettleAsync();
        }

        Directory.CreateDirectory(Path.GetDirectoryName(Loaded)!);
        Directory.Move(Running, Loaded);
    }

    private async Task RunPartAsync(string part, string system)
    {
        var log = new FigureLog(report, system, options.JsonFile) { Table = part };
        using var provider = new ScaleProvider(options.FirstPort + 10);
        var program = system == "release" ? options.ReleaseProgram : options.Program;
        await using var cluster = await StartAsync(program, (part is "idle" or "loaded" ? provider.Settings : "") + options.Settings, log);
        for (var row = 0; row < options.Rows; row++)
            cluster.Rows.EndWrite(row, version: 1);
        (cluster.Client.Count, cluster.Client.IsStrict) = (options.Rows, true);
        await cluster.Servers.WaitUntilHealthyAsync(stop);

        var scaleOut = new ScaleOut(cluster, provider, options, log);
        await (part switch
        {
            "idle" => scaleOut.RunIdleAsync(),
            "loaded" => scaleOut.RunLoadedAsync(),
            "warm" => new WarmMove(cluster, options, log).RunIdleAsync(),
            "quarter" => new WarmMove(cluster, options, log).RunAtQuarterLoadAsync(),
            "outage" => new OutageRecovery(cluster, options, log).RunAsync(),
            _ => new MoveFaults(cluster, options, log).RunAsync(),
        });
        await cluster.VerifyAsync("afterward", isSettled: part is "idle" or "warm");
        foreach (var wrong in cluster.Client.WrongReads)
            log.Failure("value check", wrong);
    }

    private Task<LargeCluster> StartAsync(string? program, string settings, FigureLog log) => LargeCluster.StartAsync(
        new LargeSystem("", new NodeLaunch(program, RingSettings + settings, options.FirstPort)), Running, _clusterOptions, log,
        options.Rows, stop);

    private void CopyLoadedNodes()
    {
        foreach (var source in Directory.EnumerateFiles(Loaded, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(Running, Path.GetRelativePath(Loaded, source));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            if (Path.GetExtension(source) == ".sst")
                LocalFileSystem.Instance.Link(source, target);
            else
                File.Copy(source, target);
        }
    }
}
