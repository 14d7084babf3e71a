namespace AkkaKv.Node.Tests;

public sealed class DescriptorsTests
{
    private int _open = 300;

    [Fact]
    public void Clients_should_leave_half_of_what_was_there_and_peers_a_quarter()
    {
        var descriptors = new Descriptors(500, () => _open);
        Assert.Equal((200, true, true), (descriptors.Left, descriptors.AllowClient, descriptors.AllowPeer));
        _open = 400;
        Assert.Equal((false, true), (descriptors.AllowClient, descriptors.AllowPeer));
        _open = 450;
        Assert.Equal((false, false), (descriptors.AllowClient, descriptors.AllowPeer));
        _open = int.MaxValue;
        Assert.Equal(0, descriptors.Left);

        // Opening the node used more than half of the descriptors.
        _open = 440;
        descriptors.Settle();
        Assert.True(descriptors.AllowClient);
        _open = 470;
        descriptors.Settle();
        Assert.False(descriptors.AllowClient);
    }

    [Fact]
    public void Reserve_should_be_capped_when_the_limit_is_high()
    {
        var descriptors = new Descriptors(1_000_000, () => _open);
        _open = 900_000;
        Assert.True(descriptors.AllowClient);
    }

    [Fact]
    public void Limit_should_be_the_soft_limit_or_unlimited()
    {
        Assert.Equal(1024, Descriptors.LimitIn(["Limit                     Soft Limit           Hard Limit           Units", "Max open files            1024                 4096                 files"]));
        Assert.Equal(int.MaxValue, Descriptors.LimitIn(["Max open files            unlimited            unlimited            files"]));
        Assert.Equal(int.MaxValue, Descriptors.LimitIn([]));
        Assert.True(Descriptors.OfThisProcess().Left > 0);
    }
}
