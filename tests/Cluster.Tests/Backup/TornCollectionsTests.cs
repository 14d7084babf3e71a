using AkkaKv.Node;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Cli.Tests;

/// <summary>The list's root links to the branch 1, and that to the leaves 2 and 3.</summary>
public sealed class TornCollectionsTests
{
    private static readonly Guid Id = Guid.NewGuid();

    private readonly Dictionary<string, BackupRow> _rows = [];

    public TornCollectionsTests()
    {
        var (left, right) = (LeafOf(1), LeafOf(2));
        var branch = TreePage.Of(1, LinkTo(2, left), LinkTo(3, right));
        var head = new CollectionHead(Id, LastPage: 3, default, TreePage.Of(2, LinkTo(1, branch)));
        _rows["head"] = RowOf("list"u8.ToArray(), head.Encode(), CollectionType.List.ContentType(CollectionForm.Head));
        _rows["anchor"] = RowOf(CollectionKeys.Anchor(Id), "list"u8.ToArray());
        _rows["branch"] = RowOf(CollectionKeys.Page(Id, 1), branch.Bytes);
        _rows["left"] = RowOf(CollectionKeys.Page(Id, 2), left.Bytes);
        _rows["right"] = RowOf(CollectionKeys.Page(Id, 3), right.Bytes);
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("head", 0)]
    [InlineData("anchor", 1)]
    [InlineData("branch", 1)]
    [InlineData("right", 1)]
    public void Head_should_need_its_anchor_and_every_page(string missing, int torn)
    {
        _rows.Remove(missing);

        Assert.Equal(torn, CountTorn());
    }

    [Theory]
    [InlineData("changed page")]
    [InlineData("swapped pages")]
    [InlineData("later page")]
    [InlineData("later trim")]
    [InlineData("later rename")]
    public void Keys_from_another_moment_should_tear_the_collection(string change)
    {
        if (change == "changed page") _rows["left"] = RowOf(CollectionKeys.Page(Id, 2), LeafOf(9).Bytes);
        if (change == "later page") _rows["new"] = RowOf(CollectionKeys.Page(Id, 4), LeafOf(9).Bytes);
        if (change == "later trim") _rows["trim"] = RowOf(CollectionKeys.Anchor(Id, 1), "list"u8.ToArray());
        if (change == "later rename") _rows["anchor"] = RowOf(CollectionKeys.Anchor(Id), "other"u8.ToArray());
        if (change == "swapped pages")
        {
            _rows["left"] = RowOf(CollectionKeys.Page(Id, 2), LeafOf(2).Bytes);
            _rows["right"] = RowOf(CollectionKeys.Page(Id, 3), LeafOf(1).Bytes);
        }

        Assert.Equal(1, CountTorn());
    }

    private static TreePage LeafOf(byte element) => TreePage.Of(0, new TreeEntry(default, new[] { element }));

    private static TreeEntry LinkTo(long number, TreePage page) => new(default, new PageLink(number, 1, 1, page.Checksum).Encode());

    private static BackupRow RowOf(byte[] key, ReadOnlyMemory<byte> value, string contentType = "") => new(
        key,
        RecordCodec.Encode(Record.Write(null, VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(new ReplicaId(1), 1), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = new HybridTimestamp(1),
            ContentType = contentType,
            Value = value,
        })));

    private int CountTorn()
    {
        var torn = new TornCollections();
        foreach (var row in _rows.Values) torn.Add(row);
        return torn.Keys.Count;
    }
}
