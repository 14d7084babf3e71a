namespace AkkaKv.Node.Tests;

public sealed class PlacementMismatchTests
{
    [Fact]
    public void Each_changed_setting_should_name_the_command_that_applies_it()
    {
        var card = Rings.CardOf(1);
        var member = Rings.Of(new(1), new(2), new(3)).Members[0];

        Assert.Empty(PlacementMismatch.Of(card, member));
        Assert.Equal(
            ["akkakv cluster move n1 --data-center west", "akkakv cluster move n1 --rack 'row 2'", "akkakv cluster weight n1 3"],
            PlacementMismatch.Of(card with { DataCenter = "west", Rack = "row 2", Weight = 3 }, member).Select(found => found.Command));
    }
}
