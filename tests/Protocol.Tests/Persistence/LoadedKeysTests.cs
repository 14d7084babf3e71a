using System.Text;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

public sealed class LoadedKeysTests
{
    private static readonly LogClaim Claim = new(1, Guid.Parse("00010203-0405-0607-0809-0a0b0c0d0e0f"));

    private readonly LoadedKeys _keys = new(hasOtherKeys: true);

    [Theory]
    [InlineData("akka-persistence/", "cart-7")]
    [InlineData("", "cart-7")]
    [InlineData("shop:", "/system/sharding/cartCoordinator")]
    [InlineData("journal/", "cart-7")]
    [InlineData("shop-journal/", "cart-7")]
    [InlineData("journal/shop/", "cart-7")]
    [InlineData("akka-persistence/", "journal/7")]
    [InlineData("snapshot/tag/", "snapshot/tag/journal/7")]
    public void Journal_should_be_found_under_any_prefix(string prefix, string id)
    {
        Add($"{prefix}journal/{id}/1", Row(new Entry { Last = 1, Events = { new Event { SequenceNr = 1 } } }));
        Add($"{prefix}journal/{id}/head", new JournalHead(1, 0, 0, 1).Encode());
        Add($"{prefix}snapshot/{id}/1", new SnapshotRow { SequenceNr = 1, TimestampTicks = 1, Payload = new Payload() }.ToByteArray());
        Add($"{prefix}tag/order/1", Row(new Entry { Last = 1, References = { new Reference { PersistenceId = id, Row = 1, Events = 1 } } }));

        Assert.Equal([prefix], _keys.FindJournals());
        Assert.Equal(1, _keys.Actors);
    }

    [Theory]
    [InlineData("diary/journal/2026/5", "Went to the market.")]
    [InlineData("diary/journal/2026/5", "\nA line feed, like the first byte of a row.")]
    [InlineData("diary/journal/2026/head", "x")]
    [InlineData("photos/snapshot/camera/1", "\b")]
    [InlineData("blog/tag/news/12", "{\"title\":\"x\"}")]
    public void Keys_of_an_application_should_not_be_taken_for_a_journal(string key, string value)
    {
        Add(key, Encoding.UTF8.GetBytes(value));

        Assert.Empty(_keys.FindJournals());
    }

    private static byte[] Row(Entry entry) => new JournalRow(Claim, Claim, entry).Encode();

    private void Add(string key, byte[] value) => _keys.Add(Encoding.UTF8.GetBytes(key), value);
}
