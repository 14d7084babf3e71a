namespace AkkaKv.Storage.Tests;

public sealed class StripedCountTests
{
    [Fact]
    public void Last_release_should_be_signaled_once()
    {
        var count = new StripedCount();
        Assert.True(count.TryEnter(out var one));
        Assert.True(count.TryEnter(out var other));
        Assert.False(count.Leave(other));

        Assert.False(count.Retire());
        Assert.False(count.TryEnter(out var late));
        Assert.False(count.Leave(late));
        Assert.True(count.Leave(one));

        Assert.False(count.TryEnter(out late));
        Assert.False(count.Leave(late));
    }

    [Fact]
    public void Owner_should_be_last_when_there_are_no_readers()
    {
        var count = new StripedCount();
        Assert.True(count.TryEnter(out var stripe));
        Assert.False(count.Leave(stripe));
        Assert.True(count.Retire());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Count_should_end_once_and_admit_no_readers_afterward()
    {
        for (var round = 0; round < 300; round++)
        {
            var count = new StripedCount();
            var inside = 0;
            var ends = 0;
            using var start = new Barrier(4);
            var readers = Enumerable.Range(0, 3).Select(_ => Task.Factory.StartNew(
                () =>
                {
                    start.SignalAndWait();
                    var admitted = true;
                    while (admitted)
                    {
                        admitted = count.TryEnter(out var stripe);
                        if (admitted)
                        {
                            Interlocked.Increment(ref inside);
                            Assert.Equal(0, Volatile.Read(ref ends));
                            Interlocked.Decrement(ref inside);
                        }

                        End(count.Leave(stripe));
                    }
                },
                TaskCreationOptions.LongRunning)).ToList();

            start.SignalAndWait();
            Thread.Yield();
            End(count.Retire());
            await Task.WhenAll(readers);
            Assert.Equal(1, ends);

            void End(bool isLast)
            {
                if (!isLast)
                    return;
                Assert.Equal(0, Volatile.Read(ref inside));
                Interlocked.Increment(ref ends);
            }
        }
    }
}
