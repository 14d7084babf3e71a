using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class KeyPositionsTests
{
    private static readonly string[] Words = ["k", "", "0", "1", "2", "-1", "99", "2147483648", "STREAMS", "STORE", "GROUP", "COUNT", "BLOCK"];

    /// <summary>A connection finds a command's keys before the command has validated its arguments.</summary>
    [Fact]
    public void Keys_should_lie_within_any_arguments_that_have_the_right_arity() => Seeded.Run(100, seed =>
    {
        var random = new Random(seed);
        foreach (var command in CommandTable.All)
        {
            var count = command.Arity > 0 ? command.Arity : random.Next(4) - command.Arity;
            var arguments = CommandArguments.Of([command.Name, .. random.GetItems(Words, count - 1)]);
            Assert.All(command.Keys.IndexesIn(arguments), index => Assert.InRange(index, 1, count - 1));
        }
    });
}
