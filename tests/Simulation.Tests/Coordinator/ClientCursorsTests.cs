using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class ClientCursorsTests
{
    private static readonly Ring Finalized = new ListingCluster().Coordinator.Ring!;
    private static readonly Ring Upgrading = new(Rings.Before(ClusterVersion.Version060, Finalized.Document));
    private static readonly Scan First = new() { Prefix = "key"u8.ToArray() };
    private static readonly byte[] Position = RowKey.Of("key1"u8);

    [Fact]
    public void Cursors_should_be_those_of_the_earlier_release_until_the_upgrade_is_finalized()
    {
        Assert.Equal(Position, CursorUnder(Upgrading).ToArray());
        Assert.Equal(Position, PositionUnder(Upgrading, Position));
        Assert.Null(PositionUnder(Finalized, Position));
    }

    [Fact]
    public void Cursor_of_a_finalized_node_should_be_valid_at_a_node_with_an_older_ring()
    {
        Assert.Equal(Position, PositionUnder(Finalized, CursorUnder(Finalized)));
        Assert.Equal(Position, PositionUnder(Upgrading, CursorUnder(Finalized)));
    }

    private static ReadOnlyMemory<byte> CursorUnder(Ring ring) =>
        Assert.IsType<ScanPage>(ClientCursors.Seal(First, new ScanPage([], Position), ring)).Cursor;

    private static byte[]? PositionUnder(Ring ring, ReadOnlyMemory<byte> cursor) =>
        (ClientCursors.Open(First with { Cursor = cursor }, ring) as Scan)?.Cursor.ToArray();
}
