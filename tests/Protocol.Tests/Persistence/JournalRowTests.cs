using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

/// <summary>The journal's row format, which must never change.</summary>
public class JournalRowTests
{
    private static readonly Guid One = new("00010203-0405-0607-0809-0a0b0c0d0e0f");
    private static readonly Guid Two = new("00010203-0405-0607-0809-0a0b0c0d0eff");

    [Fact]
    public void Row_should_keep_its_encoding()
    {
        var row = new JournalRow(new LogClaim(3, Two), new LogClaim(2, One), new Entry
        {
            Last = 5,
            Events =
            {
                new Event
                {
                    SequenceNr = 5,
                    Payload = new Payload { SerializerId = 17, Manifest = "m", Data = ByteString.CopyFrom(1, 2) },
                    Manifest = "a",
                    WriterGuid = "w",
                    Timestamp = 9,
                    Tags = { "t" },
                },
            },
        });
        Frozen(
            row.Encode(),
            "0A14" + "08031210" + "000102030405060708090A0B0C0D0EFF",
            "1214" + "08021210" + "000102030405060708090A0B0C0D0E0F",
            "1A1C" + "0805" + "1218" + "0805" + "1209" + "0811" + "12016D" + "1A020102" + "1A0161" + "220177" + "2809" + "320174");
        var read = JournalRow.Decode(row.Encode());
        Assert.Equal(row, read);
    }

    [Fact]
    public void Claim_without_an_entry_should_keep_its_encoding()
    {
        var row = new JournalRow(new LogClaim(1, One), LogClaim.None, null);
        Frozen(row.Encode(), "0A1408011210000102030405060708090A0B0C0D0E0F");
        Assert.Equal(row, JournalRow.Decode(row.Encode()));
    }

    [Fact]
    public void Abandoned_row_should_keep_its_encoding_and_read_as_a_claim_in_older_releases()
    {
        var row = new JournalRow(new LogClaim(3, One), new LogClaim(3, One), null);
        Frozen(row.Encode(), "0A14" + "08031210" + "000102030405060708090A0B0C0D0E0F", "2214" + "08031210" + "000102030405060708090A0B0C0D0E0F");
        Assert.Equal(row, JournalRow.Decode(row.Encode()));
    }

    [Fact]
    public void Tag_entries_should_keep_their_encoding()
    {
        var references = new Entry
        {
            Last = 5,
            References = { new Reference { PersistenceId = "a", Row = 2, Events = 1, Generation = 4 } },
            Batch = ByteString.CopyFrom(1, 2),
        };
        Frozen(references.ToByteArray(), "0805" + "2209" + "0A0161" + "1002" + "1801" + "2004" + "2A020102");
        Frozen(new Entry { Last = 5, Offsets = { new TagOffset { Tag = "t", First = 7 } } }.ToByteArray(), "0805" + "1A05" + "0A0174" + "1007");
    }

    [Fact]
    public void Abandoning_a_row_should_void_entries_with_earlier_claims()
    {
        var late = new JournalRow(new LogClaim(2, One), new LogClaim(2, One), new Entry { Last = 1 });
        var empty = new JournalRow(new LogClaim(3, Two), new LogClaim(3, Two), null);
        Assert.Null(new RowState([late, empty], default).Accepted);
        var next = new JournalRow(new LogClaim(4, One), new LogClaim(4, One), new Entry { Last = 1 });
        Assert.Same(next, new RowState([late, empty, next], default).Accepted);
    }

    [Fact]
    public void Head_should_keep_its_encoding()
    {
        var head = new JournalHead(300, 200, 100, 4);
        Frozen(head.Encode(), "08AC02" + "10C801" + "1864" + "2004");
        Assert.Equal(head, JournalHead.Decode(head.Encode()));
    }

    [Fact]
    public void Snapshot_rows_should_keep_their_encoding()
    {
        var row = new SnapshotRow { SequenceNr = 7, TimestampTicks = 300, Payload = new Payload { SerializerId = 17, Manifest = "m", Data = ByteString.CopyFrom(1) } };
        Frozen(row.ToByteArray(), "0807" + "10AC02" + "1A08" + "0811" + "12016D" + "1A0101");
        var index = new SnapshotIndex { Entries = { new SnapshotEntry { SequenceNr = 7, TimestampTicks = 300 } } };
        Frozen(index.ToByteArray(), "0A05" + "0807" + "10AC02");
    }

    [Fact]
    public void Invalid_rows_should_be_rejected()
    {
        Assert.Throws<InvalidDataException>(() => JournalRow.Decode(new byte[] { 0xff }));
        Assert.Throws<InvalidDataException>(() => JournalRow.Decode(ReadOnlyMemory<byte>.Empty));
        Assert.Throws<InvalidDataException>(() => JournalRow.Decode(Convert.FromHexString("0A0508011201AA")));
        Assert.Throws<InvalidDataException>(() => JournalHead.Decode(new byte[] { 0xff }));
    }

    [Fact]
    public void Claims_should_be_ordered_by_generation_then_writer_bytes()
    {
        Assert.True(new LogClaim(1, One) > LogClaim.None);
        Assert.True(new LogClaim(2, One) > new LogClaim(1, Two));
        Assert.True(new LogClaim(1, Two) > new LogClaim(1, One));
        Assert.True(new LogClaim(1, One) < new LogClaim(1, Two));
        Assert.Equal(0, new LogClaim(1, One).CompareTo(new LogClaim(1, One)));
    }

    [Fact]
    public void Log_end_cache_should_be_bounded_and_give_each_entry_to_one_caller()
    {
        var ends = new LogEnds(limit: 2);
        foreach (var id in (string[])["a", "b", "a", "c"]) ends.Keep(id, new LogEnd(1, 1, 1, LogClaim.None));
        Assert.Equal(2, ends.Count);
        Assert.Null(ends.Take("b"));
        Assert.NotNull(ends.Take("a"));
        Assert.Null(ends.Take("a"));
    }

    [Fact]
    public async Task Actions_for_one_key_should_run_sequentially_even_if_they_fail()
    {
        var turns = new KeyedAsyncLock();
        var first = new TaskCompletionSource<int>();
        var one = turns.RunAsync("a", () => first.Task);
        var isSecondBegun = false;
        var two = turns.RunAsync("a", () =>
        {
            isSecondBegun = true;
            return Task.FromResult(2);
        });
        Assert.Equal(3, await turns.RunAsync("b", () => Task.FromResult(3)));
        Assert.False(isSecondBegun);
        first.SetException(new InvalidOperationException("lost"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => one);
        Assert.Equal(2, await two);
        Assert.Equal(0, turns.Count);
    }

    [Fact]
    public void Holds_should_keep_their_encoding()
    {
        var head = new JournalHead(300, 200, 100, 4).HeldFor([7]);
        Frozen(head.Encode(), "08AC02" + "10C801" + "1864" + "2004", "2A07" + "0A05" + "0807" + "10C801");
        Assert.Equal(head, JournalHead.Decode(head.Encode()));

        var snapshots = new SnapshotList { Entries = { [5] = new SnapshotEntry { SequenceNr = 5, TimestampTicks = 9 } } };
        snapshots.HoldFor([7]);
        Frozen(snapshots.Encode(), "0A04" + "0805" + "1009", "1205" + "0807" + "120105");
        Frozen(new BackupList { Backups = { new ListedBackup { Id = 7, ExpiresAt = 9 } } }.ToByteArray(), "0A04" + "0807" + "1009");
        Frozen(new Entry { Last = 5, AllowsTrim = true }.ToByteArray(), "0805" + "3801");
    }

    private static void Frozen(byte[] bytes, params string[] expected) => Assert.Equal(string.Concat(expected), Convert.ToHexString(bytes));
}
