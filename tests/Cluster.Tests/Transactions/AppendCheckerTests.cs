namespace AkkaKv.Cluster.Tests;

public sealed class AppendCheckerTests
{
    [Fact]
    public void Serial_history_should_pass_whether_or_not_uncertain_transactions_committed() => Assert.Null(AppendChecker.Check(
        [new(1, 0, 1, Lists([], []), "x", "y"), new(2, 2, null, [], "x"), new(3, 2, null, [], "y"), new(4, 5, 6, Lists([1], [1]))], Lists([1, 2], [1])));

    [Fact]
    public void Opposite_write_orders_should_fail() => Fails("cycle", Lists([1, 2], [2, 1]), new(1, 0, 9, [], "x", "y"), new(2, 0, 9, [], "x", "y"));

    [Fact]
    public void Fractured_read_should_fail() => Fails("cycle", Lists([1], [1]), new(1, 0, 9, [], "x", "y"), new(2, 0, 9, Lists([1], [])));

    [Fact]
    public void Write_skew_should_fail() => Fails("cycle", Lists([1], [2]), new(1, 0, 9, Lists([], []), "x"), new(2, 0, 9, Lists([], []), "y"));

    [Fact]
    public void Stale_read_should_fail() => Fails("cycle", Lists([1], []), new(1, 0, 1, [], "x"), new(2, 2, 3, Lists([], [])));

    [Fact]
    public void Lost_torn_repeated_and_aborted_writes_should_fail()
    {
        Fails("exactly once", Lists([], []), new AppendCall(1, 0, 1, [], "x"));
        Fails("exactly once", Lists([1], []), new AppendCall(1, 0, null, [], "x", "y"));
        Fails("exactly once", Lists([1, 1], []), new AppendCall(1, 0, 1, [], "x"));
        Fails("took effect", Lists([1], []));
        Fails("prefix", Lists([], []), new AppendCall(2, 0, 1, Lists([1], [])));
    }

    private static Dictionary<string, int[]> Lists(int[] x, int[] y) => new() { ["x"] = x, ["y"] = y };

    private static void Fails(string expected, Dictionary<string, int[]> final, params AppendCall[] history) =>
        Assert.Contains(expected, AppendChecker.Check(history, final), StringComparison.Ordinal);
}
