using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The limiter has a budget of 25,600 bytes.</summary>
public sealed class ReadLimiterTests
{
    private readonly ReadLimiter _limiter = new(25_600);

    [Fact]
    public void Small_answers_should_never_wait()
    {
        for (var read = 0; read < 200; read++) _limiter.RecordResponse(Answer(0));
        for (var read = 0; read < 1_000; read++) Assert.True(EnterAsync().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Large_answers_should_be_read_as_far_as_there_is_limiter()
    {
        for (var read = 0; read < 10; read++) _limiter.RecordResponse(Answer(1_000));
        var reads = Enumerable.Range(0, 100).Select(_ => EnterAsync()).ToList();
        var taken = reads.Count(read => read.IsCompleted);
        Assert.InRange(taken, 25, 27);
        _limiter.Leave();
        Assert.True(await reads[taken]);
        Assert.Equal(taken + 1, reads.Count(read => read.IsCompleted));

        for (var read = 1; read < 100; read++) _limiter.Leave();
        await Task.WhenAll(reads);
    }

    [Fact]
    public void Limiter_should_not_assume_that_the_first_responses_are_small()
    {
        Assert.Equal(256, Enumerable.Range(0, 1_000).Count(_ => EnterAsync().IsCompleted));
        _limiter.RecordResponse(Answer(1_000_000));
        for (var read = 0; read < 256; read++) _limiter.Leave();
        // Waiting reads are admitted a few at a time.
        Assert.False(EnterAsync().IsCompleted);
    }

    [Fact]
    public async Task Who_has_waited_for_as_long_as_he_may_should_take_nobodys_place()
    {
        for (var read = 0; read < 256; read++) Assert.True(await EnterAsync());
        Assert.False(await _limiter.TryEnterAsync(TimeSpan.FromMilliseconds(1)));
        var next = EnterAsync();
        _limiter.Leave();
        Assert.True(await next);
    }

    [Theory]
    [InlineData(1_050, 8, 10)]
    [InlineData(50, 8, 8)]
    [InlineData(50, 1, 1)]
    [InlineData(long.MaxValue, 8, int.MaxValue)]
    public void Read_limit_should_follow_the_budget_down_to_the_minimum(long budgetBytes, int minimum, int expected) =>
        Assert.Equal(expected, _limiter.ReadsWithin(budgetBytes, minimum));

    private Task<bool> EnterAsync() => _limiter.TryEnterAsync(Eventually.Limit).AsTask();

    private static Found Answer(int bytes) => new([new VersionedValue(new byte[bytes], "", false, "")], ReadOnlyMemory<byte>.Empty, "", "", false);
}
