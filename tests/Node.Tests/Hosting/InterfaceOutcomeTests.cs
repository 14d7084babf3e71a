using System.Diagnostics.Metrics;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>One table of faults and overloads, which have the same outcome through every interface.</summary>
/// <remarks>Redis has its own error codes. Its clients do not retry, so its commands wait for an overload to end.</remarks>
[Trait("Category", "Slow")]
public sealed class InterfaceOutcomeTests : IAsyncLifetime, IDisposable
{
    private const int Strong = 0;
    private const int Ordinary = 1;
    private const string Ok = NodeInterfaces.Ok;
    private const string Waits = "waits";
    private const int ValueBytes = 4_096;

    /// <summary>On a busy machine, any request can time out. It is then repeated up to this many times.</summary>
    private const int Repeats = 5;

    private const string Hocon = """
        akkakv.redis.port = 0
        akkakv.cluster.consistency.strong = ["redis/0/"]
        akkakv.limits.value-bytes = 4096
        akkakv.request.timeout = 1s

        """;

    private static readonly Row[] Table =
    [
        new(Fault.InvalidRequest, ProbeKind.Put, Ordinary, "ValueTooLarge", "ERR") { Value = new('v', ValueBytes + 1) },
        new(Fault.InvalidRequest, ProbeKind.Put, Strong, "ValueTooLarge", "ERR") { Value = new('v', ValueBytes + 1) },
        new(Fault.InvalidRequest, ProbeKind.Transaction, Strong, "ValueTooLarge", "ERR") { Value = new('v', ValueBytes + 1) },
        new(Fault.InvalidRequest, ProbeKind.Get, Ordinary, "KeyTooLarge", "ERR") { KeySuffix = new('k', 1_024) },
        new(Fault.InvalidRequest, ProbeKind.Put, Strong, "KeyTooLarge", "ERR") { KeySuffix = new('k', 1_024) },
        new(Fault.InvalidRequest, ProbeKind.Transaction, Strong, "KeyTooLarge", "ERR") { KeySuffix = new('k', 1_024) },

        new(Fault.OneNodeDown, ProbeKind.Get, Ordinary, Ok, Ok),
        new(Fault.OneNodeDown, ProbeKind.Put, Ordinary, Ok, Ok),
        new(Fault.OneNodeDown, ProbeKind.Get, Strong, Ok, Ok),
        new(Fault.OneNodeDown, ProbeKind.Put, Strong, Ok, Ok),
        new(Fault.OneNodeDown, ProbeKind.Transaction, Strong, Ok, Ok),
        new(Fault.OneNodeDown, ProbeKind.Listing, Ordinary, Ok, Ok),

        new(Fault.TwoNodesDown, ProbeKind.Get, Ordinary, "NotEnoughReplicas", "NOREPLICAS"),
        new(Fault.TwoNodesDown, ProbeKind.Put, Ordinary, "NotEnoughReplicas", "NOREPLICAS"),
        new(Fault.TwoNodesDown, ProbeKind.Get, Strong, "NotEnoughReplicas", "NOREPLICAS"),
        new(Fault.TwoNodesDown, ProbeKind.Put, Strong, "NotEnoughReplicas", "NOREPLICAS"),
        new(Fault.TwoNodesDown, ProbeKind.Transaction, Strong, "NotEnoughReplicas", "NOREPLICAS"),
        new(Fault.TwoNodesDown, ProbeKind.Listing, Ordinary, "NotEnoughReplicas", "NOREPLICAS"),

        new(Fault.FullDisks, ProbeKind.Get, Ordinary, Ok, Ok),
        new(Fault.FullDisks, ProbeKind.Put, Ordinary, "DiskFull", "NOREPLICAS"),
        new(Fault.FullDisks, ProbeKind.Put, Strong, "DiskFull", "NOREPLICAS"),
        new(Fault.FullDisks, ProbeKind.Transaction, Strong, "DiskFull", "NOREPLICAS"),
        new(Fault.FullDisks, ProbeKind.Listing, Ordinary, Ok, Ok),

        new(Fault.HungDisks, ProbeKind.Get, Ordinary, Ok, Ok),
        new(Fault.HungDisks, ProbeKind.Put, Ordinary, "Timeout", "UNCERTAIN"),
        new(Fault.HungDisks, ProbeKind.Put, Strong, "Timeout", "UNCERTAIN"),

        new(Fault.Overload, ProbeKind.Get, Ordinary, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Put, Strong, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Put, Ordinary, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Transaction, Strong, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Listing, Ordinary, "Overloaded", Waits),
    ];

    /// <summary>The outcomes at the request limit. A transaction is missing, because its steps are exempt from that limit.</summary>
    private static readonly Row[] FullNodeTable =
    [
        new(Fault.Overload, ProbeKind.Get, Ordinary, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Get, Strong, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Put, Ordinary, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Put, Strong, "Overloaded", Waits),
        new(Fault.Overload, ProbeKind.Listing, Ordinary, "Overloaded", Waits),
    ];

    /// <summary>Syncs wait while this is reset.</summary>
    private readonly ManualResetEventSlim _disks = new(initialState: true);
    private TestCluster _cluster = null!;
    private NodeOverload? _overload;

    public enum Fault
    {
        InvalidRequest,
        OneNodeDown,
        TwoNodesDown,
        FullDisks,
        HungDisks,
        Overload,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    public static TheoryData<string> Interfaces => [.. NodeInterfaces.Names];

    [Theory]
    [MemberData(nameof(Faults))]
    public async Task Fault_should_have_the_same_outcome_through_every_interface(Fault fault)
    {
        await StartAsync(fault);
        await using var interfaces = new NodeInterfaces(_cluster[0], TimeSpan.FromSeconds(1));
        await Task.WhenAll(NodeInterfaces.Names.Select(name => WarmUpAsync(interfaces, name)));
        await InjectAsync(fault);

        var cells = (
            from row in Table
            where row.Fault == fault
            from name in NodeInterfaces.Names
            select new Cell(row, name, SendAsync(interfaces, row, name))).ToList();
        await Task.WhenAll(cells.Where(cell => cell.Expected != Waits).Select(cell => cell.Outcome));
        var waiting = cells.Where(cell => !cell.Outcome.IsCompleted).ToList();
        EndFault();

        List<string> differences = [];
        foreach (var cell in cells)
        {
            var outcome = await cell.Outcome;
            if (outcome == Ok && waiting.Contains(cell)) outcome = Waits;
            if (outcome != cell.Expected) differences.Add($"{cell.Row.Name} through {cell.Interface}: {outcome} instead of {cell.Expected}");
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    /// <summary>Each interface has its own node. With a second tenant, fair admission would hold the requests before the limit.</summary>
    [Theory]
    [MemberData(nameof(Interfaces))]
    public async Task Request_limit_should_have_the_same_outcome_through_every_interface(string name)
    {
        var hocon = $"{OneNode.Hocon}{Hocon}{RedisCluster.LongTimeouts}akkakv.limits.requests-in-flight = {Admission.MinimumRequests}";
        _cluster = await TestCluster.StartAsync(1, hocon);
        await using var interfaces = new NodeInterfaces(_cluster[0], TimeSpan.FromSeconds(1));
        await WarmUpAsync(interfaces, name);

        foreach (var row in FullNodeTable)
            Assert.Equal((row.Name, row.OutcomeThrough(name)), (row.Name, await SendToFullNodeAsync(interfaces, row, name)));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        EndFault();
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _disks.Dispose();

    /// <summary>Connects a client, enables transactions, and waits for the key index.</summary>
    private static async Task WarmUpAsync(NodeInterfaces interfaces, string name)
    {
        foreach (var kind in Enum.GetValues<ProbeKind>())
        {
            var probe = new Probe(kind, Strong, $"warm-up/{name}", "v");
            await Eventually.HoldsAsync(async () => await interfaces.SendAsync(name, probe) == Ok, $"a {kind} through {name} succeeds");
        }
    }

    private static async Task<string> SendAsync(NodeInterfaces interfaces, Row row, string name)
    {
        for (var repeats = 0; ; repeats++)
        {
            var probe = new Probe(row.Kind, row.Database, $"{row.Kind}/{name}/{repeats}{row.KeySuffix}", row.Value);
            var outcome = await interfaces.SendAsync(name, probe);
            var hasTimedOut = outcome is "Timeout" or "UNCERTAIN" or "TRYAGAIN";
            if (!hasTimedOut || outcome == row.OutcomeThrough(name) || repeats == Repeats) return outcome;
        }
    }

    /// <summary>Holds all permits until the limit has rejected the request, and until the request ends unless it should wait.</summary>
    private async Task<string> SendToFullNodeAsync(NodeInterfaces interfaces, Row row, string name)
    {
        var node = _cluster[0].Running.Parts;
        var rejected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) =>
        {
            if (tags is [{ Value: "requests" }]) rejected.TrySetResult();
        });
        listener.EnableMeasurementEvents(node.Context.Meters.Overloads);

        Task<string> outcome;
        bool isWaiting;
        for (var count = 0; count < Admission.MinimumRequests; count++) node.Traffic.Admission.TryEnter(isExempt: true);
        try
        {
            outcome = SendAsync(interfaces, row, name);
            await Eventually.HoldsAsync(() => rejected.Task.IsCompleted, $"the request limit rejects the {row.Name}");
            if (row.OutcomeThrough(name) != Waits) await outcome;
            isWaiting = !outcome.IsCompleted;
        }
        finally
        {
            node.Traffic.Admission.Leave(Admission.MinimumRequests);
        }

        var result = await outcome;
        return isWaiting && result == Ok ? Waits : result;
    }

    private async Task StartAsync(Fault fault)
    {
        // With more nodes, a client with lanes would turn to one that is not overloaded.
        _cluster = fault == Fault.Overload ? new TestCluster(1, OneNode.Hocon + Hocon + RedisCluster.LongTimeouts) : new TestCluster(3, Hocon);
        foreach (var node in _cluster.Nodes)
            node.Configure = services => services.AddSingleton<IFileSystem>(new FaultInjectionFileSystem { OnCall = WaitForDisks });
        await _cluster.StartAllAsync();
    }

    private IoFault WaitForDisks(IoCall call)
    {
        if (call.Operation == IoOperation.Sync) _disks.Wait(Eventually.Limit);
        return IoFault.None;
    }

    private async Task InjectAsync(Fault fault)
    {
        switch (fault)
        {
            case Fault.OneNodeDown:
                await StopAsync(_cluster[2]);
                break;
            case Fault.TwoNodesDown:
                await StopAsync(_cluster[1], _cluster[2]);
                break;
            case Fault.FullDisks:
                await FillDisksAsync();
                break;
            case Fault.HungDisks:
                _disks.Reset();
                break;
            case Fault.Overload:
                _overload = await NodeOverload.BeginAsync(_cluster);
                break;
        }
    }

    private void EndFault()
    {
        _disks.Set();
        _overload?.Dispose();
    }

    private async Task StopAsync(params TestNode[] nodes)
    {
        var ids = nodes.Select(node => node.Running.Parts.Context.Self).ToList();
        await Task.WhenAll(nodes.Select(node => node.StopAsync()));
        var liveness = _cluster[0].Running.Parts.Peers.Liveness;
        await Eventually.HoldsAsync(() => ids.All(liveness.Down.Contains), "n1 knows that the nodes are down");
    }

    private async Task FillDisksAsync()
    {
        var nodes = _cluster.Nodes.Select(node => node.Running.Parts).ToList();
        foreach (var node in nodes) node.Disk.Reserve.Volume = () => (1 << 20, 1 << 30);
        await Eventually.HoldsAsync(
            () => nodes.All(node => nodes.All(member => node.Peers.Space.LevelOf(member.Context.Self) == Protocol.SpaceLevel.Critical)),
            "every node knows that all disks are full");
    }

    private sealed record Row(Fault Fault, ProbeKind Kind, int Database, string Outcome, string RedisOutcome)
    {
        public string KeySuffix { get; init; } = "";

        public string Value { get; init; } = "v";

        public string Name => $"{Kind} ({(Database == Strong ? "strong" : "ordinary")})";

        public string OutcomeThrough(string name) => name == NodeInterfaces.Redis ? RedisOutcome : Outcome;
    }

    private sealed record Cell(Row Row, string Interface, Task<string> Outcome)
    {
        public string Expected => Row.OutcomeThrough(Interface);
    }
}
