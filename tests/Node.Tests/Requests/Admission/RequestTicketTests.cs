using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The tickets of a lane and of single requests, on a node without threads or actors.</summary>
public sealed class RequestTicketTests : ILaneRequestPort, IDisposable
{
    private const int Limit = 100;
    private const int Bytes = Admission.LargeBytes;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);
    private static readonly Put Write = new("key", "value");
    private static readonly Written Done = new(default, "e", "v");

    private readonly FakeTimeProvider _time = new();
    private readonly Queue<Action> _posted = new();
    private readonly List<LaneRequest> _running = [];
    private readonly List<(ulong Number, OverloadReason Reason)> _rejected = [];
    private readonly Admission _admission;
    private readonly RequestMonitor _monitor;
    private readonly MessageGate _gate;
    private readonly LaneRequests _lane;
    private readonly RequestSource _source;

    public RequestTicketTests()
    {
        var telemetry = new TelemetrySettings { HasPrometheus = false, OtlpEndpoint = null, OtlpInterval = default, LogsJson = false };
        _admission = new Admission(Limit, TimeSpan.FromSeconds(1), _time, bytesLimit: 4 * Bytes);
        _monitor = new RequestMonitor("n1", telemetry, NodeMeters.Unobserved, () => null, _admission, _time);
        _gate = new MessageGate(_monitor);
        _lane = new LaneRequests(_gate, _monitor.Clients.Local, this, Timeout);
        _source = _lane.Connection.SourceOf(Caller.Anonymous, null);
    }

    private (int Requests, long Bytes) Held => (_admission.TotalCount, _admission.Bytes);

    [Fact]
    public void Lane_should_release_each_ticket_exactly_once()
    {
        foreach (var number in (ulong[])[1, 2, 3, 3]) Send(number, Write, Bytes);
        Assert.Equal((4, 4 * Bytes), Held);

        _lane.Finish(3, Done);
        _lane.Finish(3, Done);
        Assert.Equal((2, 2 * Bytes), Held);

        _lane.Close();
        Assert.Equal((0, 0), Held);
    }

    [Fact]
    public void Rejected_request_should_hold_nothing()
    {
        for (var number = 1UL; number < Limit; number++) Send(number, Write);
        Send(Limit, Write, 2 * Bytes);

        Send(201, Write, 3 * Bytes);
        Send(202, Write, Bytes);

        Assert.Equal([(201, OverloadReason.LargeValues), (202, OverloadReason.Requests)], _rejected);
        Assert.Equal((Limit, 2 * Bytes), Held);
    }

    [Fact]
    public void Lane_should_release_a_request_whose_response_was_lost()
    {
        Send(1, Write, Bytes);
        _time.Advance(Timeout);
        _lane.Sweep();
        Assert.Equal((1, Bytes), Held);

        _time.Advance(TimeSpan.FromSeconds(2));
        _lane.Sweep();
        Assert.Equal((0, 0), Held);
    }

    [Fact]
    public void Waiting_requests_should_start_in_order_unless_half_of_their_timeout_has_passed()
    {
        FillForAnotherTenant();
        Send(1, Write, Bytes);
        _time.Advance(0.3 * Timeout);
        for (var number = 2UL; number <= 20; number++) Send(number, Write);
        _time.Advance(0.3 * Timeout);
        Assert.Empty(_running);

        _admission.Leave(Limit);
        _time.Advance(TimeSpan.FromMilliseconds(10));
        while (_posted.TryDequeue(out var turn)) turn();

        Assert.Equal([(1, OverloadReason.FairShare)], _rejected);
        Assert.Equal(Enumerable.Range(2, 19), _running.Select(request => (int)request.Number));
        Assert.All(_running, request => Assert.Equal(690, request.Remaining!.Value.TotalMilliseconds, tolerance: 1));
        Assert.Equal((19, 0), Held);
    }

    [Fact]
    public void Request_for_a_paced_key_should_neither_wait_nor_use_the_window_of_its_tenant()
    {
        _admission.Paced.Observe(Token.Of("hot"u8), Overloaded.Of(OverloadReason.HotKey));
        FillForAnotherTenant();

        Send(1, new Get("other"));
        Send(2, new Get("hot"));

        Assert.Equal(2UL, Assert.Single(_running).Number);
        Assert.Equal(0, _source.Tenant.Share.InFlight);
    }

    [Fact]
    public async Task Single_request_should_be_rejected_after_half_of_its_timeout_and_release_its_upload()
    {
        FillForAnotherTenant();
        var ticket = _gate.Arrive(_source, Write, Timeout);
        Assert.True(_admission.TryTake(ref ticket.Admitted, Bytes));

        var reply = _gate.SendAsync(ticket, (_, _) => throw new InvalidOperationException("The request has started."));
        _time.Advance(Timeout / 2);

        Assert.Equal(OverloadReason.FairShare, Assert.IsType<Overloaded>(await Eventually.CompletesAsync(reply, "the reply")).Reason);
        Assert.Equal((Limit, 0), Held);
    }

    [Fact]
    public async Task Requests_in_one_backlog_should_queue_for_one_turn_and_all_start()
    {
        FillForAnotherTenant();
        var backlog = new AsyncBacklog(_monitor);
        var replies = Enumerable.Range(0, 20).Select(_ => SendAsync(backlog, Timeout)).ToList();
        Assert.Equal(1, _source.Tenant.Share.WaitingCost);

        _admission.Leave(Limit);
        _time.Advance(TimeSpan.FromMilliseconds(10));

        Assert.All(await Eventually.CompletesAsync(Task.WhenAll(replies), "the replies"), reply => Assert.Same(Done, reply));
        Assert.Equal((0, 0), Held);
    }

    [Fact]
    public async Task Requests_in_one_backlog_should_each_be_rejected_after_half_of_their_own_timeout()
    {
        FillForAnotherTenant();
        var backlog = new AsyncBacklog(_monitor);
        var middle = SendAsync(backlog, 2 * Timeout);
        var last = SendAsync(backlog, 3 * Timeout);
        var first = SendAsync(backlog, Timeout);

        foreach (var next in (Task<ClientReply>[])[first, middle, last])
        {
            Assert.False(next.IsCompleted);
            _time.Advance(Timeout / 2);
            Assert.Equal(OverloadReason.FairShare, Assert.IsType<Overloaded>(await Eventually.CompletesAsync(next, "the reply")).Reason);
        }

        Assert.Equal((Limit, 0), Held);
    }

    [Fact]
    public async Task Requests_should_wait_beside_a_backlog_that_is_full()
    {
        FillForAnotherTenant();
        var backlog = new AsyncBacklog(_monitor);
        var large = new Put("key", new string('v', 10_000));
        var replies = Enumerable.Range(0, 1_000).Select(_ => SendAsync(backlog, Timeout, large)).ToList();
        Assert.Null(backlog.TryHold(_gate.Arrive(_source, Write, Timeout)));
        Assert.DoesNotContain(replies, reply => reply.IsCompleted);

        _time.Advance(Timeout / 2);

        Assert.All(await Eventually.CompletesAsync(Task.WhenAll(replies), "the replies"), reply => Assert.IsType<Overloaded>(reply));
    }

    [Fact]
    public async Task Single_request_should_release_its_ticket_if_sending_throws()
    {
        await Assert.ThrowsAsync<OperationCanceledException>(
            () => _gate.SendAsync(_gate.Arrive(_source, Write, Timeout), (_, _) => throw new OperationCanceledException()));

        Assert.Equal((0, 0), Held);
    }

    public void Dispose() => _monitor.Dispose();

    RequestFailure? ILaneRequestPort.Run(in LaneRequest request)
    {
        _running.Add(request);
        return null;
    }

    bool ILaneRequestPort.CanWait(IProtocolMessage request) => true;

    void ILaneRequestPort.Reject(ulong number, RequestFailure failure) => _rejected.Add((number, ((Overloaded)failure).Reason));

    void ILaneRequestPort.Post(Action work) => _posted.Enqueue(work);

    private void Send(ulong number, ClientRequest request, int bytes = 0) =>
        _lane.Admit(new LaneRequest(number, request, Remaining: null), _source, bytes);

    private Task<ClientReply> SendAsync(AsyncBacklog backlog, TimeSpan timeout, Put? request = null) =>
        _gate.SendAsync(_gate.Arrive(_source, request ?? Write, timeout), (_, _) => Task.FromResult<ClientReply>(Done), backlog);

    private void FillForAnotherTenant()
    {
        for (var count = 0; count < Limit; count++) _admission.TryEnter();
        _monitor.Fairness.MayEnter(new FairShare(), _time.GetTimestamp());
    }
}
