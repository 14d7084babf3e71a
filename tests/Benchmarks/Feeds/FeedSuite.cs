namespace AkkaKv.Benchmarks;

/// <summary>Measures what a feed costs puts, how fast a consumer catches up, and how long a watch takes to resume.</summary>
internal static class FeedSuite
{
    public const string Feed = "feed", Baseline = "baseline";

    public static Task<int> RunAsync(FeedOptions options)
    {
        var report = new Report(new ReportHead([FeedPuts.Table, CatchUp.Table, Resume.Table], [Feed, Baseline], options.Rounds, options));
        report.AddNote("The baselines are the same puts without a feed, the puts that the consumer catches up with, and a tenth of the keys.");
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            await using var nodes = await AkkaKvServers.StartAsync(new NodeLaunch(options.Program, "", options.FirstPort), folder, stop);
            await nodes.WaitUntilHealthyAsync(stop);
            await using var driver = new AkkaKvDriver(nodes, clients: 1);
            using var api = new NodeApi(stop);
            var cluster = new FeedCluster(nodes, api, driver.ClientOf(0), stop);
            var puts = new FeedPuts(cluster, report, options);
            await puts.WarmUpAsync(stop);
            if (options.Only is null or "puts") await puts.RunAsync(stop);
            if (options.Only is null or "catch-up") await new CatchUp(cluster, report, options).RunAsync(stop);
            if (options.Only is null or "resume") await new Resume(cluster, report, options).RunAsync(stop);
        });
    }
}
