using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class SiblingPacerTests
{
    private const long Start = 10_000;
    private const int TurnMilliseconds = 40;
    private const int WaitingLimit = 500;

    private static readonly Get Read = new("hot");
    private static readonly Put Write = new("hot", "v") { Context = new byte[1] };

    private readonly SiblingPacer _pacer;
    private int _rowBytes = TurnMilliseconds * (int)SpareRate.LowestBytesPerMillisecond;
    private ulong _lastTicket;

    /// <summary>By default, the loop is always busy, so the lowest rate applies.</summary>
    private TimeSpan _busyPerSample = TimeSpan.FromSeconds(1);
    private TimeSpan _busyTime;

    public SiblingPacerTests() => _pacer = new SiblingPacer(_ => _rowBytes, new SpareRate(() => _busyTime += _busyPerSample), WaitingLimit);

    [Fact]
    public void Key_with_few_siblings_should_not_be_paced()
    {
        ReportSiblings(SiblingPacer.ManySiblings - 1, Start);

        Assert.Equal(0, Hold(Read, count: 100));
    }

    [Fact]
    public void Burst_of_writes_should_wait_for_those_that_are_running()
    {
        Assert.Equal(400 - SiblingPacer.ManySiblings, Hold(Write, count: 400, mayAddSibling: true));
        Assert.Equal(0, Hold(Write with { Key = "other"u8.ToArray() }, count: 1, mayAddSibling: true));
        Assert.Empty(TakeUntil(Start, TurnMilliseconds));

        _pacer.OnAnswered(ticket: 1);

        Assert.Equal([SiblingPacer.ManySiblings + 1UL], TakeUntil(Start, TurnMilliseconds));
    }

    [Theory]
    [InlineData(0, 2, SiblingPacer.CostlyReadBytes, true)]
    [InlineData(0, 2, 1, false)]
    [InlineData(0, 1, SiblingPacer.CostlyReadBytes, false)]
    [InlineData(1_000, 2, SiblingPacer.CostlyReadBytes, false)]
    [InlineData(1_000, PacedKeys.ManyReadSiblings, 1, true)]
    public void Read_should_be_marked_only_while_pacing_delays_it(int milliseconds, int siblings, int valueBytes, bool isMarked)
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        var version = new VersionedValue(new byte[valueBytes], "", IsDeleted: false, "v");
        var found = new Found([.. Enumerable.Repeat(version, siblings)], default, "e", "v", IsSloppy: false);

        Assert.Equal(isMarked, _pacer.OnResponse(Read, found, Start + milliseconds).IsPaced);
    }

    [Fact]
    public void Writes_should_be_marked_from_many_siblings_until_they_leave_none()
    {
        int[] siblings = [2, SiblingPacer.ManySiblings, 2, 0];

        var replies = siblings.Select(count => _pacer.OnResponse(Write, new Written(default, "", "") { Siblings = count }, Start));

        Assert.Equal([false, true, true, false], replies.Select(reply => reply.IsPaced));
    }

    [Fact]
    public void Key_at_its_sibling_limit_should_be_paced()
    {
        _pacer.OnResponse(Write, new TooManySiblings(100), Start);

        Assert.Equal(9, Hold(Read, count: 10));
    }

    [Fact]
    public void Requests_should_start_at_a_rate_that_follows_the_size_of_the_record()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        Assert.Equal(399, Hold(Read, count: 400));

        Assert.Equal(5, TakeUntil(Start, 5 * TurnMilliseconds).Count);
        _rowBytes = (int)SpareRate.LowestBytesPerMillisecond;
        Assert.InRange(TakeUntil(Start + (5 * TurnMilliseconds), 6 * TurnMilliseconds).Count, 200, 210);
    }

    [Fact]
    public void Rate_should_rise_while_the_loop_is_idle_and_fall_when_it_is_busy()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start + 10_000);
        Hold(Read, count: 5_000);

        _busyPerSample = TimeSpan.Zero;
        Assert.InRange(TakeUntil(Start, 2_000).Count, 5 * 2_000 / TurnMilliseconds, 2_000);

        _busyPerSample = TimeSpan.FromSeconds(1);
        TakeUntil(Start + 2_000, 1_000);
        Assert.InRange(TakeUntil(Start + 3_000, 10 * TurnMilliseconds).Count, 10, 11);
    }

    [Fact]
    public void Other_keys_and_writes_that_replace_all_siblings_should_not_wait()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        Hold(Read, count: 10);

        Assert.Equal(0, Hold(new Get("other"), count: 10));
        Assert.Equal(0, Hold(new Put("hot", "v"), count: 10));
    }

    [Fact]
    public void Writes_should_go_before_waiting_reads()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        Hold(Read, count: 3);
        Hold(Write, count: 1);

        Assert.Equal([4UL, 2, 3], TakeUntil(Start, 3 * TurnMilliseconds));
    }

    [Fact]
    public void Read_should_pass_a_backlog_of_writes()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        Hold(Write, count: 100);
        Hold(Read, count: 1);

        Assert.Equal(SiblingPacer.WritesPerRead, TakeUntil(Start, 10 * TurnMilliseconds).IndexOf(_lastTicket));
    }

    [Fact]
    public void Read_should_not_wait_for_running_writes()
    {
        Hold(Write, count: 2 * SiblingPacer.ManySiblings, mayAddSibling: true);
        Assert.Equal(0, Hold(Read, count: 1));

        ReportSiblings(SiblingPacer.ManySiblings, Start);
        Hold(Read, count: 1);

        Assert.Equal([_lastTicket], TakeUntil(Start, 0));
    }

    [Fact]
    public void Waiting_reads_should_keep_their_pace_when_pacing_ends()
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start - 999);
        Hold(Read, count: 400);

        Assert.Equal(5, TakeUntil(Start, 5 * TurnMilliseconds).Count);
        Assert.False(_pacer.TryHold(new PacedRequest(++_lastTicket, Read, Deadline: Start + 5_000, Start + (5 * TurnMilliseconds))));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 9)]
    public void Pacing_should_continue_only_while_writes_leave_siblings(int siblings, int held)
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start - 1_000);
        ReportSiblings(siblings, Start - 1);
        _pacer.Sweep(Start);

        Assert.Equal(held, Hold(Read, count: 10));
    }

    [Theory]
    [InlineData(0, false, WaitingLimit)]
    [InlineData(0, true, SiblingPacer.KeptOnFullNode)]
    [InlineData(SiblingPacer.LongestWaitMilliseconds, false, 0)]
    public void Excess_should_be_shed(int waitedMilliseconds, bool isNodeFull, int kept)
    {
        ReportSiblings(SiblingPacer.ManySiblings, Start);
        var waiting = Hold(Read, count: 400) + Hold(Write, count: 400);

        while (_pacer.TryShed(Start + waitedMilliseconds, isNodeFull, out _)) waiting--;

        Assert.Equal(kept, waiting);
        Assert.Equal(kept > 0, _pacer.HasWaiting);
    }

    private void ReportSiblings(int siblings, long now) =>
        _pacer.OnResponse(Write, new Written(default, "", "") { Siblings = siblings }, now);

    /// <summary>Returns the number of requests that must wait.</summary>
    private int Hold(ClientRequest request, int count, bool mayAddSibling = false) => Enumerable.Range(0, count).Count(_ =>
        _pacer.TryHold(new PacedRequest(++_lastTicket, request, Deadline: Start + 5_000, Start) { MayAddSibling = mayAddSibling }));

    private List<ulong> TakeUntil(long from, int milliseconds)
    {
        List<ulong> taken = [];
        for (var now = from; now <= from + milliseconds; now += 5)
        {
            while (_pacer.TryTake(now, out var request)) taken.Add(request.Ticket);
        }

        return taken;
    }
}
