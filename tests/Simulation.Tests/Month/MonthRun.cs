namespace AkkaKv.Simulation.Tests;

/// <summary>One long run of a large cluster in which some member is always down, and which no operator looks after.</summary>
internal sealed class MonthRun
{
    private const int IntervalsPerResize = 4 * MonthShape.Day / MonthShape.Interval;

    private readonly MonthShape _shape;
    private readonly MonthCluster _cluster;
    private readonly MonthFaults _faults;
    private readonly MonthRing _ring;
    private readonly MonthClients _clients;
    private readonly MonthUpkeep _upkeep;

    public MonthRun(MonthShape shape, int seed, bool isTraced = false)
    {
        _shape = shape;
        _cluster = new MonthCluster(shape, seed, isTraced);
        _faults = new MonthFaults(_cluster);
        _ring = new MonthRing(_cluster);
        _clients = new MonthClients(_cluster);
        _upkeep = new MonthUpkeep(_cluster);
        Limits = new MonthLimits(_cluster, _clients, shape.Partitions, leastPurgedShare: 0.8);
    }

    public MonthLimits Limits { get; }

    public Simulation Simulation => _cluster.Simulation;

    /// <exception cref="SimulationFault">A guarantee or a limit was violated.</exception>
    public void Run()
    {
        _ring.Begin();
        _upkeep.Begin();
        _faults.Begin();
        for (var interval = 0; interval < _shape.Intervals; interval++)
        {
            // The first two resizes come early, so that a short run grows and shrinks too.
            if (interval is 2 or 4 || (interval > 0 && interval % IntervalsPerResize == 0)) _ring.Resize();
            _clients.BeginInterval();
            Wait(MonthShape.Interval);
            Limits.Check();
        }

        _faults.End();
        do Wait(MonthShape.Hour);
        while (!_ring.IsSettled);
        _upkeep.End();
        _clients.CheckAll();
    }

    /// <summary>Waits in steps, because the simulation limits the events of a single wait.</summary>
    private void Wait(int milliseconds)
    {
        const int Step = MonthShape.Hour / 4;
        for (var waited = 0; waited < milliseconds; waited += Step) Simulation.Wait(Step);
    }
}
