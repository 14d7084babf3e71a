namespace AkkaKv.Benchmarks;

/// <summary>One user's connections through one interface. Half of its requests are reads and half are writes.</summary>
internal sealed class FairnessClient : IAsyncDisposable
{
    public const int SaturatingInFlight = 512;

    /// <summary>HTTP needs a connection for each request that the flood keeps open.</summary>
    private const int FloodConnections = 8_192;

    private static readonly ClusterWorkload Mixed = new("mixed", 0.5, 2, 2, SaturatingInFlight);

    private readonly IClusterDriver _driver;
    private readonly DriverTarget _target;
    private readonly Load _load;

    private FairnessClient(IClusterDriver driver, ServerGroup servers)
    {
        _driver = driver;
        _target = new DriverTarget(driver, new LoadRows(new RowSet(10_000, 100)));
        _load = new Load(_target, servers);
    }

    public static IReadOnlyList<string> Interfaces { get; } = ["lanes", "HTTP", "Redis", "actors"];

    public static async Task<FairnessClient> ConnectAsync(
        string name, ClusterAccess access, ServerGroup servers, bool isQuiet = false, bool isSingle = false)
    {
        var driver = name switch
        {
            "lanes" => new AkkaKvDriver(access, clients: isQuiet || isSingle ? 1 : 4),
            "HTTP" => await HttpDriver.ConnectAsync(access, connections: isQuiet ? 256 : isSingle ? SaturatingInFlight : FloodConnections),
            "Redis" => await MultiplexerDriver.ConnectAsync(access),
            _ => await RemoteActorDriver.ConnectAsync(access, isQuiet ? "127.0.0.2" : "127.0.0.1"),
        };
        return new FairnessClient(driver, servers);
    }

    public Task FillAsync(CancellationToken stop) => _target.FillAsync(stop);

    public Task<LoadResult> SaturateAsync(int seconds, CancellationToken stop, int inFlight = SaturatingInFlight) =>
        _load.RunClosedAsync(Mixed, inFlight, LengthOf(warmUpSeconds: 0.2, seconds), stop);

    public Task<LoadResult> OfferAsync(double perSecond, int seconds, CancellationToken stop) =>
        _load.RunPacedAsync(Mixed, perSecond, LengthOf(warmUpSeconds: 2, seconds), stop);

    public ValueTask DisposeAsync() => _driver.DisposeAsync();

    private static LoadLength LengthOf(double warmUpSeconds, int seconds) =>
        new(TimeSpan.FromSeconds(warmUpSeconds), TimeSpan.FromSeconds(seconds), int.MaxValue);
}
