namespace AkkaKv.Node.Tests;

public sealed class SilentNodesTests
{
    private const long Patience = SilentNodes<string>.Patience;

    private readonly SilentNodes<string> _silent = new();

    [Fact]
    public void Silent_node_should_be_reconnected_repeatedly()
    {
        Assert.Empty(_silent.Due([("a", false), ("b", true)], now: 1000));
        Assert.Empty(_silent.Due([("a", false), ("b", true)], now: 1000 + Patience - 1));
        Assert.Equal(["a"], _silent.Due([("a", false), ("b", true)], now: 1000 + Patience));
        Assert.Empty(_silent.Due([("a", false), ("b", false)], now: 1001 + Patience));
        Assert.Equal(["a"], _silent.Due([("a", false), ("b", false)], now: 1000 + 2 * Patience));
    }

    [Fact]
    public void Node_that_is_heard_meanwhile_should_be_left_alone()
    {
        _silent.Due([("a", false)], now: 0);
        _silent.Due([("a", true)], now: 5000);
        Assert.Empty(_silent.Due([("a", false)], now: Patience));
    }
}
