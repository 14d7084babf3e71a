using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LastChangesTests
{
    [Theory]
    [InlineData(16)]
    [InlineData(20)]
    public void Each_leaf_should_return_its_last_change_if_that_is_in_the_range(int leafBits)
    {
        var changes = new LastChanges(new LeafShape(leafBits));
        Token first = new(0), replaced = new(1UL << 63), middle = new((1UL << 63) + 7), last = new(ulong.MaxValue);
        changes.Note(last, isRemoved: true);
        changes.Note(replaced, isRemoved: true);
        changes.Note(middle, isRemoved: false);
        changes.Note(first, isRemoved: false);

        Assert.Equal([(first, false), (middle, false), (last, true)], changes.In(new TokenRange(first, last)));
        Assert.Empty(changes.In(new TokenRange(new Token(1), replaced)));
    }
}
