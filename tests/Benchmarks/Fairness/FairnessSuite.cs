namespace AkkaKv.Benchmarks;

/// <summary>One user offers five times the cluster's capacity, while another sends 5% of it through the same interface.</summary>
/// <remarks>
/// The capacity is measured on the first system, so that all systems get the same rates. The flood is paced, but the cluster can slow it
/// down once 8,192 of its requests are open.
/// </remarks>
internal sealed class FairnessSuite(FairnessOptions options, Report report, CancellationToken stop)
{
    private const string Table = "One user floods";

    public static Task<int> RunAsync(FairnessOptions options)
    {
        List<(string Name, string? Program)> systems = [("AkkaKv", options.Program)];
        if (options.ReleaseProgram is { } release) systems.Add(("AkkaKv release", release));
        var report = new Report(new ReportHead([Table], [.. systems.Select(system => system.Name)], options.Rounds, options));
        var folder = SuiteRun.FolderIn(Path.GetTempPath());
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            List<(string System, AkkaKvServers Nodes)> clusters = [];
            try
            {
                foreach (var (system, program) in systems)
                {
                    var launch = new NodeLaunch(program, "") { HasUsers = true, HasRedis = true };
                    clusters.Add((system, await AkkaKvServers.StartAsync(launch, Path.Combine(folder, system), stop)));
                }

                var suite = new FairnessSuite(options, report, stop);
                foreach (var name in options.Interfaces) await suite.MeasureAsync(name, clusters);
            }
            finally
            {
                foreach (var cluster in clusters) await cluster.Nodes.DisposeAsync();
            }
        });
    }

    private async Task MeasureAsync(string name, List<(string System, AkkaKvServers Nodes)> clusters)
    {
        List<Subject> subjects = [];
        try
        {
            foreach (var (system, nodes) in clusters)
            {
                await Console.Error.WriteLineAsync($"{system}, {name}");
                var flood = await FairnessClient.ConnectAsync(name, ClusterAccess.Of(nodes), nodes);
                subjects.Add(new Subject(system, nodes, flood));
                await flood.FillAsync(stop);
                await flood.SaturateAsync(options.WarmUpSeconds, stop);
            }

            var capacity = await MeasureAloneAsync(name, subjects);
            foreach (var subject in subjects) await MeasureEqualUsersAsync(name, subject);
            foreach (var subject in subjects) await MeasureFloodAsync(name, subject, capacity);
        }
        finally
        {
            foreach (var subject in subjects) await subject.Flood.DisposeAsync();
        }
    }

    /// <summary>The systems alternate each second, because the speed of a virtual machine drifts. Returns the rate of the first.</summary>
    private async Task<double> MeasureAloneAsync(string name, List<Subject> subjects)
    {
        List<double> capacities = [];
        for (var round = 1; round <= options.Rounds; round++)
        {
            var windows = subjects.ToDictionary(subject => subject, _ => new List<LoadWindow>());
            for (var second = 0; second < options.Seconds; second++)
            {
                foreach (var subject in subjects) windows[subject].Add((await subject.Flood.SaturateAsync(seconds: 1, stop)).Steady);
            }

            foreach (var subject in subjects)
            {
                var rate = windows[subject].Average(window => window.DonePerSecond);
                var cpu = 1e6 * windows[subject].Sum(window => window.Used.ServerCpuSeconds) / windows[subject].Sum(window => window.Done);
                await Console.Error.WriteLineAsync($"  {subject.System} alone, round {round}: {rate:0} ops/s, {cpu:0.0} µs/op");
                report.Add(Table, subject.System, new($"{name}: one user alone", rate, "ops/s", MoreIsBetter: true));
                report.Add(Table, subject.System, new($"{name}: server CPU for one user alone", cpu, "µs/op", MoreIsBetter: false));
                if (subject == subjects[0]) capacities.Add(rate);
            }
        }

        return capacities.Average();
    }

    /// <summary>
    /// Two equal clients share the requests in flight that one has alone. Two clients of one user show the cost of the second connection.
    /// </summary>
    private async Task MeasureEqualUsersAsync(string name, Subject subject)
    {
        var (nodes, access) = (subject.Nodes, ClusterAccess.Of(subject.Nodes));
        await using var first = await FairnessClient.ConnectAsync(name, access, nodes, isSingle: true);
        await using var sameUser = await FairnessClient.ConnectAsync(name, access, nodes, isSingle: true);
        await using var otherUser = await FairnessClient.ConnectAsync(name, ClusterAccess.Of(nodes, ClusterUsers.Admin), nodes, isQuiet: true);
        for (var round = 0; round < options.Rounds; round++)
        {
            // The nodes regard a user as active for ten seconds after its last request.
            if (round > 0) await Task.Delay(TimeSpan.FromSeconds(10), stop);
            await MeasureClientsAsync("one client", [first]);
            await MeasureClientsAsync("two clients of one user", [first, sameUser]);
            await MeasureClientsAsync("two equal users served", [first, otherUser]);
        }

        async Task MeasureClientsAsync(string label, FairnessClient[] clients)
        {
            var inFlight = FairnessClient.SaturatingInFlight / clients.Length;
            await Task.WhenAll(clients.Select(client => client.SaturateAsync(seconds: 1, stop, inFlight)));
            var results = await Task.WhenAll(clients.Select(client => client.SaturateAsync(options.Seconds, stop, inFlight)));
            var rate = results.Sum(result => result.Steady.DonePerSecond);
            report.Add(Table, subject.System, new($"{name}: {label}", rate, "ops/s", MoreIsBetter: true));
        }
    }

    private async Task MeasureFloodAsync(string name, Subject subject, double capacity)
    {
        var plan = new QuietUser.Plan(name, ClusterAccess.Of(subject.Nodes, ClusterUsers.Admin), 0.05 * capacity, options.Seconds);
        await using var quiet = await QuietUser.StartAsync(plan, stop);
        var errors = 0L;
        for (var round = 1; round <= options.Rounds; round++)
        {
            var flooding = subject.Flood.OfferAsync(5 * capacity, options.Seconds, stop);
            var result = await quiet.RunRoundAsync(stop);
            var flooded = await flooding;
            // A paced load assigns a request to the window in which it was due, and the flood falls behind its schedule.
            var served = (flooded.Start.Done + flooded.Steady.Done) / ((flooded.Start.Used.At + flooded.Steady.Used.At) / 1e9);
            await Console.Error.WriteLineAsync(
                $"  {subject.System} flooded, round {round}: {served:0} ops/s, p99 {result.P99Milliseconds:0} ms {result.Failures}");
            Add(new($"{name}: flood served", served, "ops/s", MoreIsBetter: true));
            Add(new($"{name}: quiet user's p50", result.P50Milliseconds, "ms", MoreIsBetter: false));
            Add(new($"{name}: quiet user's p99", result.P99Milliseconds, "ms", MoreIsBetter: false));
            errors += result.Errors;
        }

        Add(new($"{name}: quiet user's errors in all rounds", errors, "requests", MoreIsBetter: false));

        void Add(Figure figure) => report.Add(Table, subject.System, figure);
    }

    private sealed record Subject(string System, AkkaKvServers Nodes, FairnessClient Flood);
}
