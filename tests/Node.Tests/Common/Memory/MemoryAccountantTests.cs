namespace AkkaKv.Node.Tests;

/// <summary>Accounts share 64 MiB, so each has a reserve of 4 MiB.</summary>
public sealed class MemoryAccountantTests
{
    private const long MiB = 1 << 20;

    private readonly MemoryAccountant _accountant = new(64 * MiB);
    private readonly MemoryAccount _input;
    private readonly MemoryAccount _values;

    public MemoryAccountantTests()
    {
        _input = _accountant.Open("input", 64 * MiB);
        _values = _accountant.Open("values", 128 * MiB);
    }

    [Fact]
    public void Accounts_should_share_one_limit()
    {
        _input.Take(40 * MiB);
        _values.Take(20 * MiB);

        Assert.False(_values.TryTake(5 * MiB));
        Assert.True(_values.TryTake(4 * MiB));
        Assert.False(_input.HasRoomFor(1));

        _values.Return(24 * MiB);
        Assert.True(_input.HasRoomFor(24 * MiB));
    }

    [Fact]
    public void Account_should_keep_its_reserve_while_another_holds_the_whole_limit()
    {
        _input.Take(64 * MiB);

        for (var request = 0; request < 4; request++) Assert.True(_values.TryTake(MiB));
        Assert.False(_values.TryTake(MiB));
    }

    [Fact]
    public void One_request_should_grow_to_the_limit_of_its_account_while_only_small_ones_join_it()
    {
        _input.Take(64 * MiB);

        for (var held = 0L; held < 127 * MiB; held += MiB) Assert.True(_values.TryTake(MiB, held));

        Assert.False(_values.TryTake(MemoryAccount.SmallRequestBytes + 1));
        Assert.True(_values.TryTake(MemoryAccount.SmallRequestBytes));
        Assert.False(_values.TryTake(MiB, heldBytes: 127 * MiB));
    }

    [Fact]
    public void Explicit_limit_should_apply_instead_of_the_shared_one()
    {
        var output = _accountant.Open("output", 1_024 * MiB, isShared: false);
        _input.Take(60 * MiB);
        output.Take(1_000 * MiB);

        Assert.True(output.HasRoomFor(24 * MiB));
        Assert.False(output.HasRoomFor(25 * MiB));
        Assert.False(output.IsUnderPressure());
        Assert.True(_input.HasRoomFor(4 * MiB));
    }

    [Fact]
    public void Client_should_not_cause_its_own_pressure()
    {
        _values.Take(60 * MiB);

        Assert.True(_values.IsUnderPressure());
        Assert.False(_values.IsUnderPressure(heldBytes: 60 * MiB));
        Assert.False(_input.IsUnderPressure());
    }

    [Fact]
    public void Loops_should_share_an_account_and_leave_it_empty()
    {
        var views = new ByteBudget[4];
        Parallel.For(0, views.Length, loop =>
        {
            views[loop] = new ByteBudget(_accountant.Open("output", 64 * MiB));
            for (var command = 0; command < 10_240; command++) views[loop].Take(1_024);
        });
        Assert.Equal(40 * MiB, _accountant.Used);
        Assert.All(views, view => Assert.Equal(40 * MiB, view.Used));

        Parallel.ForEach(views, view =>
        {
            for (var command = 0; command < 1_024; command++) view.Return(10_240);
        });
        Assert.Equal(0, _accountant.Used);
    }
}
