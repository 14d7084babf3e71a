namespace AkkaKv.Benchmarks;

/// <summary>Measures the lookups of a field index, its build, and what it costs puts. The systems run one after the other.</summary>
internal static class IndexSuite
{
    /// <summary>Both groups on three servers, with room for the inserts and for compaction.</summary>
    private const long DiskBytesPerRow = 20_000;

    public static Task<int> RunAsync(IndexOptions options)
    {
        if (new DriveInfo(options.Directory).AvailableFreeSpace < DiskBytesPerRow * options.Rows)
        {
            Console.Error.WriteLine($"The run needs {DiskBytesPerRow * options.Rows / 1e9:0.0} GB. Use fewer rows or another --directory.");
            return Task.FromResult(1);
        }

        string[] tables = [IndexPhases.TableOf(options.Rows / 10), IndexPhases.TableOf(options.Rows)];
        var report = new Report(new ReportHead(tables, options.Systems, options.Rounds, options));
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            foreach (var system in options.Systems)
            {
                var starting = system == MongoOrders.Name
                    ? MongoOrders.StartAsync(options, folder, stop)
                    : AkkaKvOrders.StartAsync(options, folder, stop);
                await using (var store = await starting)
                    await new IndexPhases(store, options, new FigureLog(report, system, options.JsonFile), stop).RunAsync();
                Directory.Delete(folder, recursive: true);
            }
        });
    }
}
