using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class SuccessorTests
{
    private static readonly Ring Ring = new(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
    private static readonly MemberCard Card = new("n2", 99, "127.0.0.1", 4054, "dc1", "r1", 1);

    [Fact]
    public void Node_with_the_name_and_address_of_a_down_member_should_replace_it()
    {
        var edit = Successor.EditFor(Ring, Card, _ => false);
        Assert.Equal(new ReplaceEdit(new ReplicaId(2), Card, IsLost: true), edit);

        var next = new Ring(RingChange.Apply(Ring.Document, [edit!]));
        Assert.Null(next.MemberOf(new ReplicaId(2)));
        Assert.NotNull(next.MemberOf(new ReplicaId(99)));
        Assert.Null(Successor.EditFor(next, Card, _ => false));
    }

    [Fact]
    public void Live_member_should_not_be_replaced() =>
        Assert.Null(Successor.EditFor(Ring, Card, replica => replica == new ReplicaId(2)));

    [Theory]
    [InlineData("n4", "127.0.0.1", 4054)]
    [InlineData("n2", "10.0.0.2", 4054)]
    [InlineData("n2", "127.0.0.1", 4999)]
    public void Node_with_a_different_name_or_address_should_replace_no_member(string name, string host, int port) =>
        Assert.Null(Successor.EditFor(Ring, Card with { Name = name, Host = host, Port = port }, _ => false));
}
