using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Measures one system with a tenth of the data, and then with all of it.</summary>
internal sealed class IndexPhases(IOrderStore store, IndexOptions options, FigureLog log, CancellationToken stop)
{
    private const int PutsInFlight = 64;
    private const int ReadsInFlight = 16;
    private const int OrdersPerLoad = 50;
    private const int LoadsInFlight = 4;

    private readonly OrderMeter _meter = new(store, log, stop);
    private readonly OrderTable _indexed = new(options.Rows);
    private readonly OrderTable _unindexed = new(options.Rows);
    private bool _hasIndex;

    private TimeSpan PutTime => TimeSpan.FromSeconds(options.Seconds);

    private TimeSpan ReadTime => PutTime / 2;

    private OrderWorkload Lookups => new("look up 10 values", 1, () =>
    {
        var customer = Random.Shared.Next(_indexed.Customers);
        return store.LookUpAsync(customer, _indexed.OrdersOf(customer));
    });

    private OrderWorkload Listings => new("list 10 values", 1, () => store.ListAsync(Random.Shared.Next(_indexed.Count)));

    public static string TableOf(int rows) => new RowSet(rows, OrderValues.JsonBytes).Name;

    public async Task RunAsync()
    {
        await LoadAsync(options.Rows / 10);
        await BuildAsync();
        await WarmUpAsync();
        await CompareOtherPutsAsync();
        await SetIndexAsync(true);
        var small = await CompareReadsAsync(Lookups, Listings);

        await SetIndexAsync(false);
        await LoadAsync(options.Rows);
        await BuildAsync();
        log.Cost("lookup time over that with a tenth of the data", await CompareReadsAsync(Lookups, Listings) / small, "x");
        await _meter.MeasureAsync(Lookups with { Name = $"lookups, {ReadsInFlight} in flight", InFlight = ReadsInFlight }, PutTime);
        await ComparePutsAsync(Inserts);
        await ComparePutsAsync(group => Overwrites(group, changesCustomer: false));
        await ComparePutsAsync(group => Overwrites(group, changesCustomer: true));

        await _meter.SettleAsync();
        await _meter.MeasureAsync(Lookups with { Name = "lookups after the puts" }, PutTime);
        PageCache.Evict(store.DataFiles);
        await _meter.MeasureAsync(Lookups with { Name = "lookups, empty page cache" }, ReadTime);
        await CheckMemoryAsync();
    }

    private OrderTable TableOf(OrderGroup group) => group == OrderGroup.Indexed ? _indexed : _unindexed;

    private OrderWorkload Inserts(OrderGroup group) =>
        new("inserts", PutsInFlight, () => store.PutAsync(group, TableOf(group).NextInsert(), isNew: true));

    private OrderWorkload Overwrites(OrderGroup group, bool changesCustomer) => new(
        changesCustomer ? "overwrites with a new term" : "overwrites with the same term",
        PutsInFlight,
        () => store.PutAsync(group, TableOf(group).NextOverwrite(changesCustomer), isNew: false));

    /// <summary>Loads both groups together, so that their rows are equally old.</summary>
    private async Task LoadAsync(int rows)
    {
        log.Table = TableOf(rows);
        log.Progress("loading");
        _unindexed.GrowTo(rows);
        var orders = _indexed.GrowTo(rows);
        var batches = orders.Chunk(OrdersPerLoad).ToList();
        var sweep = await Sweep.RunAsync(batches.Count, LoadsInFlight, TimeSpan.MaxValue, batch => store.LoadAsync(batches[batch]), stop);
        log.Rate("load without the index", 2 * orders.Length / sweep.Seconds, "rows/s");
        await _meter.SettleAsync();
    }

    private async Task BuildAsync()
    {
        var sizeBefore = await store.IndexBytesAsync();
        var readBefore = store.Servers.ReadBytes;
        var clock = Stopwatch.StartNew();
        await SetIndexAsync(true);
        log.Cost("build the index", clock.Elapsed.TotalSeconds, "s");
        log.Cost("build the index: disk reads", (store.Servers.ReadBytes - readBefore) / 1e6, "MB");
        await _meter.SettleAsync();
        log.Cost("size of the index on one server", (await store.IndexBytesAsync() - sizeBefore) / 1e6, "MB");
    }

    private async Task SetIndexAsync(bool hasIndex)
    {
        if (hasIndex == _hasIndex) return;
        await (hasIndex ? store.BuildIndexAsync() : store.DropIndexAsync());
        _hasIndex = hasIndex;
    }

    /// <summary>Lets the JIT compiler finish, so that the smaller data set is not at a disadvantage. It adds no rows.</summary>
    private async Task WarmUpAsync()
    {
        log.Progress("warming up");
        OrderWorkload[] workloads =
        [
            Overwrites(OrderGroup.Indexed, changesCustomer: false),
            Overwrites(OrderGroup.Unindexed, changesCustomer: false),
            Lookups with { InFlight = ReadsInFlight },
            Listings with { InFlight = ReadsInFlight },
        ];
        foreach (var workload in workloads.Concat(workloads))
            await _meter.RunAsync(workload, TimeSpan.FromSeconds(options.WarmUpSeconds) / (2 * workloads.Length));
    }

    /// <returns>The median time of a lookup.</returns>
    private async Task<double> CompareReadsAsync(OrderWorkload lookups, OrderWorkload listings)
    {
        await _meter.SettleAsync();
        PageCache.Fill(store.DataFiles);
        await _meter.RunAsync(lookups with { InFlight = ReadsInFlight }, PutTime);
        await _meter.RunAsync(listings with { InFlight = ReadsInFlight }, PutTime);
        var rounds = await OrderMeter.InterleaveAsync(
            options.Rounds, () => _meter.MeasureAsync(lookups, ReadTime), () => _meter.MeasureAsync(listings, ReadTime));
        foreach (var (lookup, listing) in rounds) log.Cost("lookup time over listing time", MedianOf(lookup) / MedianOf(listing), "x");
        return Report.Median(rounds.Select(round => MedianOf(round.Own)));

        static double MedianOf(LoadWindow window) => window.Latencies.MillisecondsAt(0.5);
    }

    /// <summary>The rates come from alternating turns. The costs per request come from a separate run of each workload.</summary>
    private async Task ComparePutsAsync(Func<OrderGroup, OrderWorkload> workloadOf)
    {
        var indexed = workloadOf(OrderGroup.Indexed);
        var unindexed = workloadOf(OrderGroup.Unindexed);
        var name = indexed.Name;
        await _meter.MeasureAsync(indexed with { Name = $"{name}, indexed, alone" }, ReadTime);
        await _meter.MeasureAsync(unindexed with { Name = $"{name}, unindexed, alone" }, ReadTime);
        for (var round = 0; round < options.Rounds; round++)
        {
            var load = new AlternatingLoad(indexed, unindexed);
            await _meter.RunAsync(load.Workload, 2 * PutTime);
            var (own, baseline) = load.PerSecond();
            log.Rate($"{name}, indexed", own, "ops/s");
            log.Rate($"{name}, unindexed", baseline, "ops/s");
            log.Rate($"{name}: indexed over unindexed", own / baseline, "x");
        }
    }

    /// <summary>Overwrites the unindexed group with and without the index, which is quick to build only while it is small.</summary>
    private async Task CompareOtherPutsAsync()
    {
        var rounds = await OrderMeter.InterleaveAsync(
            options.Rounds, () => MeasureAsync(hasIndex: true), () => MeasureAsync(hasIndex: false));
        foreach (var (own, baseline) in rounds)
            log.Rate("other puts: with over without the index", own.DonePerSecond / baseline.DonePerSecond, "x");

        async Task<LoadWindow> MeasureAsync(bool hasIndex)
        {
            await SetIndexAsync(hasIndex);
            await _meter.SettleAsync();
            var name = hasIndex ? "other puts, with the index" : "other puts, without the index";
            return await _meter.MeasureAsync(Overwrites(OrderGroup.Unindexed, changesCustomer: false) with { Name = name }, PutTime);
        }
    }

    private async Task CheckMemoryAsync()
    {
        var peak = store.Servers.LargestPeakMemoryBytes;
        log.Cost("peak resident memory of the largest server", peak / 1e6, "MB");
        if (await store.MemoryLimitBytesAsync() is not { } limit) return;
        log.Cost("memory budget of a server", limit / 1e6, "MB");
        if (peak > limit) log.Failure("memory", "A node has exceeded its memory budget.");
    }
}
