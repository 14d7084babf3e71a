namespace AkkaKv.Benchmarks;

/// <summary>One product's servers, loaded and warmed up, with a client for each of its systems. Disposing it deletes its data.</summary>
internal sealed class RunningProduct : IAsyncDisposable
{
    /// <summary>Native servers need no warm-up, but their clients in this process do.</summary>
    private const double NativeWarmUpSeconds = 3;

    private readonly Dictionary<ClusterSystem, (IClusterDriver Driver, Load Load)> _clients = [];
    private readonly string _folder;

    private RunningProduct(IReadOnlyList<ClusterSystem> systems, ServerGroup servers, string folder) =>
        (Systems, Servers, _folder) = (systems, servers, folder);

    public IReadOnlyList<ClusterSystem> Systems { get; }

    public ServerGroup Servers { get; }

    public string Name => Systems[0].Servers.Name;

    /// <param name="systems">Systems that share the same servers.</param>
    /// <param name="root">The parent of the product's data directory.</param>
    /// <param name="rows">The rows to load.</param>
    /// <param name="options">The suite's options.</param>
    /// <param name="stop">Cancels the start.</param>
    public static async Task<RunningProduct> StartAsync(
        IReadOnlyList<ClusterSystem> systems, string root, LoadRows rows, ClusterOptions options, CancellationToken stop)
    {
        var kind = systems[0].Servers;
        var folder = Path.Combine(root, kind.Name);
        // An earlier start may have failed and left files behind.
        Delete(folder);
        var product = new RunningProduct(systems, await kind.StartAsync(folder, options, stop), folder);
        try
        {
            await product.PrepareAsync(rows, options, stop);
            return product;
        }
        catch
        {
            await product.DisposeAsync();
            throw;
        }
    }

    public IClusterDriver DriverOf(ClusterSystem system) => _clients[system].Driver;

    public Load LoadOf(ClusterSystem system) => _clients[system].Load;

    public async ValueTask DisposeAsync()
    {
        try
        {
            foreach (var (driver, _) in _clients.Values)
                await driver.DisposeAsync();
        }
        finally
        {
            await Servers.DisposeAsync();
            Delete(_folder);
        }
    }

    private async Task PrepareAsync(LoadRows rows, ClusterOptions options, CancellationToken stop)
    {
        foreach (var system in Systems)
        {
            var driver = await system.ConnectAsync(Servers, options);
            _clients.Add(system, (driver, new Load(new DriverTarget(driver, rows), Servers)));
        }

        await new DriverTarget(DriverOf(Systems[0]), rows).FillAsync(stop);
        var seconds = Systems[0].Servers.IsNative ? Math.Min(NativeWarmUpSeconds, options.WarmUpSeconds) : options.WarmUpSeconds;
        var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(seconds), int.MaxValue);
        foreach (var system in Systems)
            await LoadOf(system).RunClosedAsync(ClusterWorkloads.WarmUp, ClusterWorkloads.PlainConnections, length, stop);
    }

    private static void Delete(string folder)
    {
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
    }
}
