using AkkaKv.Benchmarks;

// dotnet run -c Release --project tests/Benchmarks -- storage --peers [--quick] [--rounds N] [--only WORKLOAD] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- cluster --peers [--quick] [--rounds N] [--only WORKLOAD] [--systems A,B] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- cluster --faults [--quick] [--rounds N] [--seconds N] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- large [--rows N] [--value-bytes N] [--release PATH] [--phases A,B] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- scale [--value-bytes N] [--release PATH] [--only PART] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- backup [--rows N] [--value-bytes N] [--schedule N] [--compact] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- idle [--nodes N,M] [--seconds N] [--release PATH] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- size [--nodes N,M] [--program PATH] [--release PATH] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- loops [--loops N,M] [--clients N] [--only WORKLOAD] [--release PATH] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- watch [--watchers N] [--only WORKLOAD] [--systems A,B] [--quick] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- feeds [--rounds N] [--seconds N] [--keys N] [--only PART] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- redis [--rounds N] [--seconds N] [--only PART] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- collections [--rounds N] [--seconds N] [--steady MINUTES] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- transactions [--rounds N] [--seconds N] [--churn MINUTES] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- mergeable [--rounds N] [--seconds N] [--only TEXT] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- indexes [--rows N] [--systems A,B] [--memory MIB] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- limits [--only A,B] [--percent N,M] [--program PATH] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- fairness [--only INTERFACE] [--release PATH] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- latency [--events A,B] [--release PATH] [--etcd] [--plot FILE] [--json FILE]
// dotnet run -c Release --project tests/Benchmarks -- counts [TABLES...]
return args switch
{
    [not "large", .., "--help"] => Usage(),
    ["storage", .. var rest] => StorageSuite.Run(SuiteOptions.Parse(rest)),
    [ChildRequest.Verb, .. var rest] => await StorageChild.RunAsync(ChildRequest.Parse(rest)),
    ["cluster", .. var rest] => await RunClusterAsync(ClusterOptions.Parse(rest)),
    ["large", .. var rest] => await LargeSuite.RunAsync(rest),
    ["counts", .. var rest] => await TableCountSuite.RunAsync(rest),
    ["scale", .. var rest] => await ScaleSuite.RunAsync(ScaleOptions.Parse(rest)),
    ["backup", .. var rest] => await BackupSuite.RunAsync(rest),
    ["idle", .. var rest] => await IdleSuite.RunAsync(IdleOptions.Parse(rest)),
    ["size", .. var rest] => await SizeSuite.RunAsync(SizeOptions.Parse(rest)),
    ["loops", .. var rest] => await LoopSuite.RunAsync(LoopOptions.Parse(rest)),
    ["watch", .. var rest] => await WatchSuite.RunAsync(WatchOptions.Parse(rest)),
    ["feeds", .. var rest] => await FeedSuite.RunAsync(FeedOptions.Parse(rest)),
    ["redis", .. var rest] => await RespSuite.RunAsync(RespOptions.Parse(rest)),
    ["collections", .. var rest] => await CollectionSuite.RunAsync(CollectionOptions.Parse(rest)),
    ["transactions", .. var rest] => await TransactionSuite.RunAsync(TransactionOptions.Parse(rest)),
    ["mergeable", .. var rest] => await MergeableSuite.RunAsync(MergeableOptions.Parse(rest)),
    ["indexes", .. var rest] => await IndexSuite.RunAsync(IndexOptions.Parse(rest)),
    ["fairness", .. var rest] => await FairnessSuite.RunAsync(FairnessOptions.Parse(rest)),
    [QuietUser.Verb] => await QuietUser.RunChildAsync(),
    ["latency", .. var rest] => await LatencySuite.RunAsync(LatencyOptions.Parse(rest)),
    [LoadProcess.Verb] => await LoadGenerator.RunAsync(),
    [LoadProcess.Verb, var clientFolder] => ClientLoadContext.RunMain(clientFolder, [LoadProcess.Verb]),
    ["limits", .. var rest] => await LimitSuite.RunAsync(LimitOptions.Parse(rest)),
    ["tables", var page, var results] => await TableWriter.RunAsync(page, results),
    _ => Usage(),
};

static Task<int> RunClusterAsync(ClusterOptions options)
{
    if (options.InstalledSystems.Count == 0)
    {
        Console.Error.WriteLine("None of the selected systems is installed.");
        return Task.FromResult(1);
    }

    ServerProcess.Cpus = options.ServerCpus;
    return options.IsFaults ? FaultSuite.RunAsync(options) : ClusterSuite.RunAsync(options);
}

static int Usage()
{
    Console.Error.WriteLine(SuiteOptions.Usage);
    Console.Error.WriteLine(ClusterOptions.Usage);
    Console.Error.WriteLine(LargeOptions.Usage);
    Console.Error.WriteLine(TableCountSuite.Usage);
    Console.Error.WriteLine(ScaleOptions.Usage);
    Console.Error.WriteLine(BackupOptions.Usage);
    Console.Error.WriteLine(IdleOptions.Usage);
    Console.Error.WriteLine(SizeOptions.Usage);
    Console.Error.WriteLine(LoopOptions.Usage);
    Console.Error.WriteLine(WatchOptions.Usage);
    Console.Error.WriteLine(FeedOptions.Usage);
    Console.Error.WriteLine(RespOptions.Usage);
    Console.Error.WriteLine(TransactionOptions.Usage);
    Console.Error.WriteLine(MergeableOptions.Usage);
    Console.Error.WriteLine(IndexOptions.Usage);
    Console.Error.WriteLine(CollectionOptions.Usage);
    Console.Error.WriteLine(LimitOptions.Usage);
    Console.Error.WriteLine(FairnessOptions.Usage);
    Console.Error.WriteLine(LatencyOptions.Usage);
    Console.Error.WriteLine(TableWriter.Usage);
    return 2;
}
