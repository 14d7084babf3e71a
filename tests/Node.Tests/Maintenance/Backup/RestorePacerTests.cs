namespace AkkaKv.Node.Tests;

/// <summary>The node is saturated, and each key takes a millisecond of a clock that jumps over pauses.</summary>
public sealed class RestorePacerTests
{
    private readonly JumpingClock _clock = new();

    [Theory]
    [InlineData(true, 330, 370)]
    [InlineData(false, 1_000, 1_000)]
    public async Task Restore_should_use_a_third_of_the_time_only_if_the_load_is_from_clients(bool hasClients, int least, int most)
    {
        const int Keys = 20 * RestorePacer.SliceKeys;

        await WriteAsync(Keys, hasClients);

        Assert.InRange(Keys * 1_000 / _clock.Milliseconds, least, most);
    }

    [Fact]
    public async Task Chunk_should_stop_pausing_before_the_client_gives_up()
    {
        const int Keys = 60 * RestorePacer.SliceKeys;

        await WriteAsync(Keys, hasClients: true);

        Assert.InRange(_clock.Milliseconds - Keys, 1, RestorePacer.PausingTime.TotalMilliseconds);
    }

    private Task WriteAsync(int keys, bool hasClients) => new RestorePacer(new BackgroundScheduler(() => 0, _clock), hasClients, _clock)
        .ForEachAsync(Enumerable.Range(0, keys), RestorePacer.SliceKeys, new ParallelOptions { MaxDegreeOfParallelism = 1 }, (_, _) =>
        {
            _clock.Milliseconds++;
            return ValueTask.CompletedTask;
        });

    private sealed class JumpingClock : TimeProvider
    {
        public long Milliseconds { get; set; }

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => Milliseconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Milliseconds += (long)dueTime.TotalMilliseconds;
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
