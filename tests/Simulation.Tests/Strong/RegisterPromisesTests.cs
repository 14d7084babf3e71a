using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class RegisterPromisesTests
{
    private const int LimitBytes = 100_000;

    private readonly RegisterPromises _promises = new(LimitBytes);

    [Theory]
    [InlineData(100)]
    [InlineData(10_000)]
    public void Promise_should_be_taken_once_and_survive_the_next_one(int recordBytes)
    {
        _promises.Keep(Key(1), Promise(1, recordBytes));
        var first = _promises.Take(Key(1))!.Value;
        Assert.Null(_promises.Take(Key(1)));

        _promises.Keep(Key(1), Promise(2, recordBytes));

        Assert.Equal(new Ballot(1, 1), first.Ballot);
        Assert.Equal(Promise(1, recordBytes).Record, first.Record);
        Assert.Equal(Promise(2, recordBytes).Record, _promises.Take(Key(1))!.Value.Record);
    }

    [Fact]
    public void Keys_with_the_same_token_should_not_share_a_promise()
    {
        byte[] colliding = [.. Key(1), 0];
        _promises.Keep(Key(1), Promise(1, 100));
        Assert.Null(_promises.Take(colliding));

        _promises.Keep(colliding, Promise(2, 100));
        Assert.Null(_promises.Take(Key(1)));
    }

    [Fact]
    public void Full_cache_should_stay_within_its_limit_and_keep_a_busy_key()
    {
        _promises.Keep(Key(0), Promise(1, 100));
        for (var key = 1; key < 2_000; key++)
        {
            Assert.NotNull(_promises.Take(Key(0)));
            _promises.Keep(Key(0), Promise(1, 100));
            _promises.Keep(Key(key), Promise(1, key * 37 % 6_000));
            Assert.InRange(_promises.Bytes, 0, LimitBytes);
        }

        Assert.Null(_promises.Take(Key(1)));
    }

    private static byte[] Key(int number) => RowKey.Of(BitConverter.GetBytes(number));

    private static RegisterPromise Promise(byte round, int recordBytes) => new(1, new Ballot(round, 1), [.. Enumerable.Repeat(round, recordBytes)]);
}
