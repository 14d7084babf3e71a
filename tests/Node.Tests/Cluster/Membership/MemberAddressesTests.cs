using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class MemberAddressesTests
{
    private static readonly ReplicaId First = new(1);
    private static readonly ReplicaId Second = new(2);
    private static readonly ReplicaId Third = new(3);

    private readonly Ring _ring = new(Rings.Of(First, Second, Third));
    private readonly MemberAddresses _addresses = new(First);

    [Fact]
    public void Announced_address_should_win_unless_the_ring_has_a_newer_one()
    {
        var second = _ring.MemberOf(Second)!;
        Assert.Equal(NodeAddress.InRing(second), _addresses.Of(second));
        var version = _addresses.Version;
        _addresses.Note(Second, new NodeAddress("elsewhere", 1));
        Assert.Equal(new NodeAddress("elsewhere", 1), _addresses.Of(second));
        Assert.NotEqual(version, _addresses.Version);

        _addresses.OnRing(_ring, _ring);
        Assert.Equal(new NodeAddress("elsewhere", 1), _addresses.Of(second));
        var next = new Ring(RingChange.Apply(_ring.Document, [new AddressEdit(Second, "decided", 2)]));
        _addresses.OnRing(_ring, next);
        Assert.Equal(new NodeAddress("decided", 2), _addresses.Of(next.MemberOf(Second)!));
        Assert.Equal(Second, _addresses.Owners(next)[new NodeAddress("elsewhere", 1)]);
    }

    [Fact]
    public void Moved_member_should_update_the_ring_with_all_addresses_that_it_knows()
    {
        _addresses.Note(Second, new NodeAddress("b", 2));
        Assert.Null(_addresses.Corrected(_ring.Document));
        _addresses.Note(First, new NodeAddress("a", 1));
        var corrected = _addresses.Corrected(_ring.Document)!;
        Assert.Equal((_ring.Epoch + 1, "a", "b"), (corrected.Epoch, corrected.Members[0].Host, corrected.Members[1].Host));
        Assert.Equal(_ring.Document.Partitions.AsEnumerable(), corrected.Partitions);
        Assert.Null(_addresses.Corrected(corrected));
    }

    /// <summary>Older nodes cannot handle two members at the same address.</summary>
    [Fact]
    public void Ring_should_not_be_corrected_while_another_member_seems_to_be_at_the_same_address()
    {
        _addresses.Note(First, NodeAddress.InRing(_ring.MemberOf(Second)!));
        Assert.Null(_addresses.Corrected(_ring.Document));
        Assert.Equal(First, _addresses.Owners(_ring)[NodeAddress.InRing(_ring.MemberOf(Second)!)]);
        _addresses.Note(Second, new NodeAddress("elsewhere", 1));
        Assert.NotNull(_addresses.Corrected(_ring.Document));
    }
}
