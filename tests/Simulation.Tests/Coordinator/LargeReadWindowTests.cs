using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class LargeReadWindowTests
{
    private const int Mebibyte = 1 << 20;
    private const long Deadline = 1_000;

    private readonly LargeReadWindow _window = new(limitBytes: 2 * Mebibyte, waitingLimit: 4);

    [Fact]
    public void Reads_beyond_the_limit_should_start_in_order_as_others_are_answered()
    {
        Enqueue(1, 2, 3, 4);
        Assert.Equal([1UL, 2], StartAll());

        _window.OnAnswered(2);
        Assert.Equal([3UL], StartAll());

        foreach (var ticket in new ulong[] { 1, 3 }) _window.OnAnswered(ticket);
        Assert.Equal([4UL], StartAll());
        _window.OnAnswered(4);
        Assert.Equal(0, _window.UsedBytes);
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(100_000, 100_000)]
    [InlineData(3 * Mebibyte, 3 * Mebibyte)]
    public void Response_of_a_replica_should_set_a_share_to_the_size_of_the_row(int rowBytes, int shareBytes)
    {
        Enqueue(1);
        Assert.Single(StartAll());
        _window.OnSent(ticket: 1, number: 7);

        _window.OnResponse(number: 8, new ReplicaRecord(1, new byte[1]));
        Assert.Equal(Mebibyte, _window.UsedBytes);
        _window.OnResponse(number: 7, new ReplicaRecord(1, new byte[rowBytes]));
        Assert.Equal(shareBytes, _window.UsedBytes);

        _window.OnAnswered(1);
        Assert.Equal(0, _window.UsedBytes);
    }

    [Fact]
    public void Share_should_stay_if_a_replica_rejects_the_read()
    {
        Enqueue(1);
        Assert.Single(StartAll());
        _window.OnSent(ticket: 1, number: 7);

        _window.OnResponse(number: 7, new ReplicaRefusal(RefusalReason.Overloaded, "busy"));

        Assert.Equal(Mebibyte, _window.UsedBytes);
    }

    [Fact]
    public void Unanswered_requests_should_not_accumulate_while_another_read_runs()
    {
        Enqueue(0);
        Assert.Single(StartAll());
        _window.OnSent(ticket: 0, number: 0);

        for (var ticket = 1UL; ticket <= 1_000; ticket++)
        {
            Enqueue(ticket);
            Assert.Single(StartAll());
            _window.OnSent(ticket, number: ticket);
            _window.OnAnswered(ticket);
        }

        Assert.InRange(_window.SentCount, 1, 16);
        _window.OnResponse(number: 0, new ReplicaRecord(1, new byte[1]));
        Assert.Equal(0, _window.UsedBytes);
    }

    [Fact]
    public void One_read_should_start_whatever_its_size()
    {
        Assert.True(_window.TryEnqueue(new LargeRead(1, new Get("a"), Deadline, 10 * Mebibyte)));

        Assert.Equal([1UL], StartAll());
    }

    [Fact]
    public void Queue_should_be_bounded_and_release_its_reads_at_their_deadline()
    {
        Enqueue(1, 2, 3, 4);
        Assert.False(_window.TryEnqueue(new LargeRead(5, new Get("a"), Deadline, Mebibyte)));

        Assert.Equal([1UL, 2], StartAll(now: Deadline - 1));
        Assert.Equal([3UL, 4], StartAll(now: Deadline));
    }

    [Fact]
    public void Steps_that_an_attempt_needs_while_it_has_intents_should_not_wait()
    {
        Assert.True(LargeReadWindow.AppliesTo(new Get("a")));
        Assert.True(LargeReadWindow.AppliesTo(new ReadKey("a"u8.ToArray())));
        Assert.False(LargeReadWindow.AppliesTo(new ReadKey("a"u8.ToArray()) { IsValidation = true }));
        Assert.False(LargeReadWindow.AppliesTo(new ReadKey(TransactionKeys.Snapshot)));
        Assert.False(LargeReadWindow.AppliesTo(new ReadKey(CollectionKeys.Page(Guid.Empty, 1))));
    }

    private void Enqueue(params ulong[] tickets)
    {
        foreach (var ticket in tickets) Assert.True(_window.TryEnqueue(new LargeRead(ticket, new Get("a"), Deadline, Mebibyte)));
    }

    private List<ulong> StartAll(long now = 0)
    {
        List<ulong> started = [];
        while (_window.TryStart(now, out var read)) started.Add(read.Ticket);
        return started;
    }
}
