namespace AkkaKv.Simulation.Tests;

public sealed class SerialHistoryTests
{
    [Theory]
    [InlineData(0, 0, 5, true)]
    [InlineData(1, 1, 5, true)]
    [InlineData(1, 0, 5, false)]
    [InlineData(0, 0, 11, false)]
    public void Read_should_see_all_or_none_of_a_concurrent_write_and_all_of_an_earlier_one(long first, long second, long readAt, bool isValid) =>
        Assert.Equal(isValid, Check(WriteBoth(returned: 10), Read(readAt, first, second)));

    [Fact]
    public void Write_skew_should_be_rejected() => Assert.False(Check(
        new("read 0, write 1", 0, 10, values => values[0] == 0 && ++values[1] == 1),
        new("read 1, write 0", 0, 10, values => values[1] == 0 && ++values[0] == 1)));

    [Fact]
    public void Write_with_an_unknown_outcome_may_take_effect_late_but_not_be_undone()
    {
        Assert.True(Check(WriteBoth(returned: null), Read(20, 0, 0), Read(30, 1, 1)));
        Assert.False(Check(WriteBoth(returned: null), Read(20, 1, 1), Read(30, 0, 0)));
    }

    private static ObservedCall WriteBoth(long? returned) => new("write", 0, returned, values => ++values[0] == ++values[1]);

    private static ObservedCall Read(long at, params long[] seen) => new("read", at, at + 1, values => values.SequenceEqual(seen));

    private static bool Check(params ObservedCall[] calls)
    {
        var history = new SerialHistory(keys: 2);
        foreach (var call in calls) history.Add(call);
        return history.IsStrictlySerializable();
    }
}
