using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Tenants keep a fixed number of requests open against a simulated node, which serves 20 per millisecond in order.</summary>
public sealed class FairAdmissionTests : IDisposable
{
    private const int PerMillisecond = 20;

    private readonly FakeTimeProvider _time = new();
    private readonly Admission _admission;
    private readonly FairAdmission _fairness;
    private readonly Queue<(Client Client, long SentAt, Permit Turn)> _turns = new();
    private readonly Queue<(Client Client, long SentAt, long StartedAt, Permit Permit)> _running = new();
    private int _workDone;

    public FairAdmissionTests()
    {
        _admission = new Admission(10_000, TimeSpan.FromMilliseconds(200), _time);
        _fairness = new FairAdmission(_admission, _time);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(60)]
    [Trait("Category", "Slow")]
    public void Flood_should_barely_delay_another_tenant_and_keep_the_node_busy(int unloadedMilliseconds)
    {
        var flood = new Client(concurrency: 9_000);
        var quiet = new Client(concurrency: 2);

        Run(6_000, unloadedMilliseconds, flood, quiet);
        Run(20_000, unloadedMilliseconds, flood, quiet);

        // Behind the whole flood, a request would take 450 ms.
        Assert.InRange(quiet.Latencies.Max(), unloadedMilliseconds, (3 * unloadedMilliseconds) + 6);
        Assert.InRange(flood.Latencies.Count, 0.85 * 20_000 * PerMillisecond, 20_000 * PerMillisecond);
    }

    [Fact]
    public void Few_expensive_requests_should_not_queue_in_front_of_another_tenant()
    {
        var listings = new Client(concurrency: 40) { Work = 200, Response = new ResponseSize(Bytes: 20_000, Rows: 1_000) };
        var quiet = new Client(concurrency: 2);

        Run(6_000, 1, listings, quiet);
        Run(20_000, 1, listings, quiet);

        // Behind all listings, a request would take 400 ms.
        Assert.InRange(quiet.Latencies.Max(), 1, 40);
        Assert.InRange(listings.Latencies.Count * listings.Work, 0.85 * 20_000 * PerMillisecond, 20_000 * PerMillisecond);
    }

    [Fact]
    public void One_large_read_at_a_time_should_not_limit_any_tenant()
    {
        var export = new Client(concurrency: 1) { Work = 200, Response = new ResponseSize(Bytes: 4_000_000, Rows: 1_000) };

        Run(5_000, 1, export, new Client(concurrency: 50));

        Assert.Null(_fairness.Window);
    }

    [Fact]
    public void Light_tenant_should_send_a_burst_without_waiting()
    {
        var flood = new Client(concurrency: 1_000);
        var light = new Client(concurrency: 1);
        Run(5_000, 1, flood, light);

        light.Idle += 400;
        Run(10, 1, flood, light);

        Assert.InRange(_fairness.Window!.Value, 1, 200);
        Assert.Equal(0, light.Waits);
    }

    [Fact]
    public void Tenants_with_backlogs_should_get_equal_shares()
    {
        var large = new Client(concurrency: 4_000);
        var small = new Client(concurrency: 400);

        Run(1_000, 1, large, small);
        Run(3_000, 1, large, small);

        Assert.InRange((double)small.Latencies.Count / large.Latencies.Count, 0.95, 1.05);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(60)]
    public void Tenants_with_similar_demands_should_not_wait_until_a_lighter_one_arrives(int unloadedMilliseconds)
    {
        var first = new Client(concurrency: 1_000);
        var second = new Client(concurrency: 800);
        Run(2_000, unloadedMilliseconds, first, second);
        var waits = first.Waits + second.Waits;

        Run(9_000, unloadedMilliseconds, first, second);
        Assert.Equal(waits, first.Waits + second.Waits);

        Run(100, unloadedMilliseconds, first, second, new Client(concurrency: 1));
        Assert.InRange(_fairness.Window!.Value, 1, 800);
    }

    [Fact]
    public void Demand_should_include_the_requests_behind_a_turn_until_it_is_given()
    {
        var share = new FairShare();
        share.Enqueue(cost: 32, costBehind: 5_000, _ => { });
        for (var tick = 0; tick < 500; tick++) share.SampleDemand();
        Assert.Equal(5_032, share.Demand, tolerance: 1);

        share.Dispatch(window: 64);
        for (var tick = 0; tick < 500; tick++) share.SampleDemand();
        Assert.Equal(32, share.Demand, tolerance: 1);
    }

    [Fact]
    public void Tenants_with_similar_demands_should_yield_to_the_tenant_of_another_node()
    {
        _fairness.LookForRemoteTenants = _fairness.NoteRemoteTenant;

        Run(3_000, 1, new Client(concurrency: 1_000), new Client(concurrency: 1_000));

        Assert.InRange(_fairness.Window!.Value, 1, 200);
    }

    [Fact]
    public void Window_should_apply_only_while_another_tenant_is_active()
    {
        var flood = new Client(concurrency: 4_000);
        Run(1_000, 1, flood);
        Assert.Null(_fairness.Window);

        Run(1_000, 1, flood, new Client(concurrency: 1));
        Assert.NotNull(_fairness.Window);
        Assert.Equal(_fairness.Window, _fairness.MultiKeyLimit);

        Run(11_000, 1, flood);
        Assert.Null(_fairness.Window);
        Assert.Equal(0, flood.Share.WaitingCost);
    }

    [Fact]
    public void Window_should_apply_while_another_node_has_another_tenant()
    {
        var flood = new Client(concurrency: 4_000);
        _fairness.LookForRemoteTenants = _fairness.NoteRemoteTenant;
        Run(12_000, 1, flood);
        Assert.NotNull(_fairness.Window);

        _fairness.LookForRemoteTenants = null;
        Run(11_000, 1, flood);
        Assert.Null(_fairness.Window);
    }

    [Fact]
    public void First_request_of_a_tenant_should_wait_at_a_full_node_instead_of_being_rejected()
    {
        var flood = new Client(concurrency: 10_000);
        var late = new Client(concurrency: 1);
        Run(100, 1, flood);

        Run(1_000, 1, flood, late);

        Assert.NotEmpty(late.Latencies);
    }

    [Fact]
    public void Requests_that_never_complete_should_not_block_their_tenant()
    {
        var flood = new Client(concurrency: 1_000);
        Run(1_000, 1, flood, new Client(concurrency: 1));
        _running.Clear();
        _turns.Clear();

        for (var tick = 0; tick < 60; tick++) _time.Advance(TimeSpan.FromMilliseconds(10));

        Assert.NotEmpty(_turns);
    }

    [Fact]
    public void Multi_key_request_should_count_for_longer_than_others_but_not_forever()
    {
        var share = new FairShare();
        share.Take(1);
        share.Take(500, isSplit: true);

        for (var generation = 0; generation < 6; generation++) share.Age();
        Assert.Equal(500, share.InFlight);

        for (var generation = 0; generation < 6; generation++) share.Age();
        Assert.Equal(0, share.InFlight);
    }

    public void Dispose() => _fairness.Dispose();

    private void Run(int milliseconds, int unloadedMilliseconds, params Client[] clients)
    {
        foreach (var client in clients) client.Latencies.Clear();
        for (var step = 0; step < milliseconds; step++)
        {
            while (_turns.TryDequeue(out var turn))
            {
                Start(turn.Client, turn.SentAt);
                _fairness.Return(turn.Client.Share, turn.Turn);
            }

            foreach (var client in clients) Send(client);
            _time.Advance(TimeSpan.FromMilliseconds(1));
            Complete(TimeSpan.FromMilliseconds(unloadedMilliseconds));
        }
    }

    private void Send(Client client)
    {
        var now = _time.GetTimestamp();
        for (; client.Idle > 0; client.Idle--)
        {
            if (_fairness.MayEnter(client.Share, now))
            {
                Start(client, now);
                continue;
            }

            client.Waits++;
            _fairness.Wait(client.Share, client.Cost, permit => _turns.Enqueue((client, now, permit)));
        }
    }

    private void Start(Client client, long sentAt)
    {
        Assert.True(_admission.TryEnter(), "The node has rejected a request.");
        _running.Enqueue((client, sentAt, _time.GetTimestamp(), _fairness.Enter(client.Share, client.Cost)));
    }

    private void Complete(TimeSpan unloaded)
    {
        for (var served = 0; served < PerMillisecond; served++)
        {
            if (!_running.TryPeek(out var next) || _time.GetElapsedTime(next.StartedAt) < unloaded) return;
            if (++_workDone < next.Client.Work) continue;
            _workDone = 0;
            _running.Dequeue();
            _admission.Leave();
            _fairness.Leave(next.Client.Share, next.Permit, _time.GetTimestamp() - next.StartedAt, next.Client.Response);
            next.Client.Latencies.Add(_time.GetElapsedTime(next.SentAt).TotalMilliseconds);
            next.Client.Idle++;
        }
    }

    private sealed class Client(int concurrency)
    {
        public FairShare Share { get; } = new();

        /// <summary>The node's work for each request, in ordinary requests.</summary>
        public int Work { get; init; } = 1;

        public ResponseSize Response { get; init; }

        public int Cost => 1 + Share.ResponseCost;

        public int Idle { get; set; } = concurrency;

        public int Waits { get; set; }

        public List<double> Latencies { get; } = [];
    }
}
