namespace AkkaKv.Protocol.Tests;

public sealed class WriterPoolTests
{
    [Fact]
    public void Large_correction_of_the_clock_should_bring_new_writers_with_current_stamps()
    {
        var time = new SettableTime { Now = DateTimeOffset.UnixEpoch.AddYears(60) };
        var pool = new WriterPool(new WriteIdSource { Time = time });
        var key = Token.Of("key"u8);
        WriteId[] before = [pool.Take(key), pool.Take(key), pool.Take(key)];
        pool.Complete(key, before[0], new NotFound(default));
        pool.Complete(key, before[1], new NotFound(default));

        time.Now = time.Now.AddYears(-1);
        List<WriteId> after = [pool.Take(key)];
        pool.Complete(key, before[2], new NotFound(default));
        after.AddRange([pool.Take(key), pool.Take(key)]);

        Assert.All(after, id => Assert.Equal(time.Now.ToUnixTimeMilliseconds(), new HybridTimestamp(id.Number).UnixMilliseconds));
        Assert.Equal(6, before.Concat(after).Select(id => id.StoredForm.Source).Distinct().Count());
    }

    private sealed class SettableTime : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
