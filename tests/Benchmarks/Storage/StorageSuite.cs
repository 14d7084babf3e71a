using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Runs the storage workloads, each in its own process. In each round, the systems run a workload one after the other, and the starting
/// system rotates between rounds to spread background noise evenly.
/// </summary>
internal sealed class StorageSuite
{
    public const string ReadyToBeKilled = "ready to be killed";

    private readonly SuiteOptions _options;
    private readonly Report _report;
    private readonly string _root;

    private StorageSuite(SuiteOptions options)
    {
        _options = options;
        _report = new Report(options.ReportHead);
        _root = Path.Combine(options.Directory, $"akkakv-benchmark-{Environment.ProcessId}");
    }

    public static int Run(SuiteOptions options)
    {
        var suite = new StorageSuite(options);
        try
        {
            foreach (var data in options.DataSets)
                suite.RunDataSet(data);
        }
        finally
        {
            if (Directory.Exists(suite._root))
                Directory.Delete(suite._root, recursive: true);
        }

        suite._report.Print(Console.Out);
        if (options.JsonFile is { } file)
            suite._report.WriteJson(file);
        return suite._report.HasFailures ? 1 : 0;
    }

    private void RunDataSet(RowSet data)
    {
        for (var round = 0; round < _options.Rounds; round++)
        {
            foreach (var workload in Workloads.All)
            {
                for (var turn = 0; turn < _options.Systems.Count; turn++)
                    RunWorkload(workload, _options.Systems[(turn + round) % _options.Systems.Count], data, round);
            }

            Directory.Delete(_root, recursive: true);
        }
    }

    private void RunWorkload(string workload, string system, RowSet data, int round)
    {
        // The read workloads need the random fill, even if it was not selected.
        var isWanted = _options.Asks(workload);
        if (!isWanted && !(workload == Workloads.RandomFill && Workloads.All.Any(other => _options.Asks(other) && Workloads.NeedsRandomFill(other))))
            return;

        Console.Error.WriteLine($"{data.Name}, round {round + 1} of {_options.Rounds}: {workload}, {system}");
        var isOwn = workload != Workloads.RandomFill && !Workloads.NeedsRandomFill(workload);
        var request = new ChildRequest(
            workload,
            system,
            Path.Combine(_root, system + (isOwn ? "-own" : "")),
            data.Rows,
            data.ValueBytes,
            workload == Workloads.ReadOutOfCache ? _options.SmallCacheBytes : _options.CacheBytes,
            _options.Threads,
            _options.Seconds,
            _options.BatchRows);
        Directory.CreateDirectory(request.Directory);
        try
        {
            if (workload == Workloads.OpenAfterKill)
                WriteUntilKilled(request with { Work = Workloads.WriteUntilKilled });
            foreach (var figure in RunChild(request))
            {
                if (isWanted)
                    _report.Add(data.Name, system, figure);
            }
        }
        catch (InvalidOperationException failure)
        {
            _report.AddFailure(data.Name, system, workload, failure.Message);
        }

        if (isOwn)
            Directory.Delete(request.Directory, recursive: true);
    }

    private static List<Figure> RunChild(ChildRequest request)
    {
        using var child = Start(request);
        var errors = child.StandardError.ReadToEndAsync();
        var figures = new List<Figure>();
        while (child.StandardOutput.ReadLine() is { } line)
        {
            if (line.StartsWith('{'))
                figures.Add(JsonSerializer.Deserialize<Figure>(line)!);
        }

        child.WaitForExit();
        return child.ExitCode == 0 ? figures : throw new InvalidOperationException(Last(errors.Result));
    }

    private static void WriteUntilKilled(ChildRequest request)
    {
        using var child = Start(request);
        var errors = child.StandardError.ReadToEndAsync();
        while (child.StandardOutput.ReadLine() is { } line)
        {
            if (line == ReadyToBeKilled)
                child.Kill();
        }

        child.WaitForExit();
        const int KilledBySignal9 = 128 + 9;
        if (child.ExitCode != KilledBySignal9)
            throw new InvalidOperationException(Last(errors.Result));
    }

    private static Process Start(ChildRequest request)
    {
        var start = new ProcessStartInfo(Machine.Dotnet)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.ArgumentList.Add(typeof(StorageSuite).Assembly.Location);
        foreach (var argument in request.ToArguments())
            start.ArgumentList.Add(argument);
        return Process.Start(start)!;
    }

    private static string Last(string errors) =>
        errors.Split('\n', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault() ?? "the process exited without any error output";
}
