using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The bound of a node's requests follows the time that they take.</summary>
public sealed class AdmissionTests
{
    private const int Maximum = 10_000;

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly Admission _admission;

    public AdmissionTests() => _admission = new Admission(Maximum, TimeSpan.FromMilliseconds(200), _time);

    [Fact]
    public void As_many_as_the_bound_says_should_be_taken_and_one_more_for_each_that_leaves()
    {
        Fill();
        Assert.Equal((Maximum, true, false), (_admission.Count, _admission.IsFull, _admission.TryEnter()));
        _admission.Leave(2);
        Assert.Equal([true, true, false], Enumerable.Range(0, 3).Select(_ => _admission.TryEnter()));
    }

    [Fact]
    public void Large_requests_should_have_a_bound_in_bytes_that_a_single_one_may_pass()
    {
        var admission = new Admission(Maximum, TimeSpan.FromMilliseconds(200), _time, bytesLimit: 100_000);
        Assert.True(admission.TryTake(200_000));
        Assert.Equal((true, false), (admission.IsFull, admission.TryTake(20_000)));
        Assert.True(admission.TryTake(Admission.LargeBytes - 1));
        admission.Release(new AdmissionPermit(Requests: 0, Bytes: 200_000));
        Assert.Equal([true, true, false], Enumerable.Range(0, 3).Select(_ => admission.TryTake(50_000)));
        Assert.Equal(100_000, admission.Bytes);
    }

    [Fact]
    public void Permit_should_release_only_what_it_was_granted()
    {
        var admission = new Admission(maximum: 1, TimeSpan.FromMilliseconds(200), _time, bytesLimit: 100_000);
        var (first, second) = (default(AdmissionPermit), default(AdmissionPermit));
        Assert.True(admission.TryTake(ref first, 60_000) && admission.TryEnter(ref first));
        Assert.True(admission.TryTake(ref second, 40_000));
        Assert.False(admission.TryTake(ref second, 20_000) || admission.TryEnter(ref second));

        admission.Release(second);
        Assert.Equal((1, 60_000), (admission.Count, admission.Bytes));
        admission.Release(first);
        Assert.Equal((0, 0), (admission.Count, admission.Bytes));
    }

    [Fact]
    public void Bound_should_come_down_while_even_the_fastest_request_is_slow_and_not_below_the_least()
    {
        Fill();
        var before = _admission.Limit;
        for (var interval = 0; interval < 100; interval++)
        {
            Pass(201, 5_000);
            Assert.True(_admission.Limit <= before);
            before = _admission.Limit;
            _admission.Leave(Math.Max(0, _admission.Count - _admission.Limit));
        }

        Assert.Equal(Admission.MinimumRequests, _admission.Limit);
    }

    [Fact]
    public void One_fast_request_should_tell_a_burst_from_a_standing_queue()
    {
        Fill();
        for (var interval = 0; interval < 100; interval++) Pass(5_000, 5_000, 199, 5_000);
        Assert.Equal(Maximum, _admission.Limit);
    }

    [Theory]
    [InlineData(1, Maximum)]
    [InlineData(1_000, Maximum * 4 / 5)]
    public void Failure_should_count_only_if_it_was_slow(int milliseconds, int limit)
    {
        Fill();
        for (var interval = 0; interval < 2; interval++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            var permit = default(AdmissionPermit);
            _admission.TryEnter(ref permit, isExempt: true);
            _admission.Release(permit, milliseconds, isError: true);
        }

        Assert.Equal(limit, _admission.Limit);
    }

    [Fact]
    public void Quick_failure_should_not_hide_a_standing_queue()
    {
        Fill();
        Pass(1_000);
        var permit = default(AdmissionPermit);
        _admission.TryEnter(ref permit, isExempt: true);
        _admission.Release(permit, milliseconds: 0, isError: true);
        Pass(1_000);

        Assert.Equal(Maximum * 4 / 5, _admission.Limit);
    }

    [Fact]
    public void Bound_should_be_back_within_some_seconds_after_the_queue_has_gone()
    {
        Fill();
        for (var interval = 0; interval < 100; interval++)
        {
            Pass(1_000);
            _admission.Leave(Math.Max(0, _admission.Count - _admission.Limit));
        }

        var intervals = 0;
        for (; _admission.Limit < Maximum; intervals++) Pass(1);
        Assert.InRange(intervals, 1, 50);
    }

    [Fact]
    public void Bound_should_follow_those_that_are_there()
    {
        for (var i = 0; i < 1_000; i++) Assert.True(_admission.TryEnter());
        Pass(1_000);
        Pass(1_000);
        Assert.Equal(800, _admission.Limit);
    }

    private void Fill()
    {
        while (_admission.TryEnter())
        {
        }
    }

    /// <summary>An interval in which requests took so long.</summary>
    private void Pass(params int[] milliseconds)
    {
        _time.Advance(TimeSpan.FromMilliseconds(100));
        foreach (var took in milliseconds)
        {
            var permit = default(AdmissionPermit);
            _admission.TryEnter(ref permit, isExempt: true);
            _admission.Release(permit, took);
        }
    }
}
