using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class CommonRangesTests
{
    private const int Writes = 50;
    private const long Now = 1_800_000_000_000;

    private static readonly byte[] Key = RowKey.Of("key"u8);

    [Fact]
    public void Ranges_should_match_and_cover_all_but_the_edits() => Seeded.Run(200, seed =>
    {
        var random = new Random(seed);
        var before = new byte[random.Next(20_000)];
        random.NextBytes(before);
        var after = before.ToList();
        var edits = random.Next(5);
        for (var edit = 0; edit < edits; edit++)
        {
            var offset = random.Next(after.Count + 1);
            after.RemoveRange(offset, random.Next(Math.Min(500, after.Count - offset) + 1));
            after.InsertRange(offset, Encoding.ASCII.GetBytes(random.GetHexString(random.Next(100))));
        }

        var ranges = CommonRanges.Find(before, [.. after]);

        Assert.All(ranges, range => Assert.Equal(
            before[range.PreviousOffset..][..range.Length], after.GetRange(range.Offset, range.Length)));
        Assert.All(ranges.Zip(ranges.Skip(1)), pair => Assert.True(pair.First.Offset + pair.First.Length <= pair.Second.Offset));
        Assert.InRange(after.Count - ranges.Sum(range => range.Length), 0, 32 + (300 * edits));
    });

    [Fact]
    public async Task Counter_with_many_writers_should_log_little_and_recover() =>
        Assert.InRange(await LoggedBytesPerWriteAsync(Registers()), 1, 500);

    [Fact]
    public async Task Large_set_should_log_little_and_recover() =>
        Assert.InRange(await LoggedBytesPerWriteAsync(Sets(MergeableContentTypes.Set)), 1, 500);

    [Fact]
    public void Plain_values_should_not_be_compared()
    {
        Assert.False(CommonRanges.AreLikely(Sets("application/json").First()));
        Assert.False(CommonRanges.AreLikely(Encode(new Register { IsDeleted = false, Value = new byte[50_000] }, round: 1)));
    }

    /// <summary>Commits the rows two at a time after the first, and checks that a crash loses nothing.</summary>
    private static async Task<long> LoggedBytesPerWriteAsync(IEnumerable<byte[]> records)
    {
        var rows = records.Take(1 + Writes).ToList();
        var files = new FaultInjectionFileSystem();
        await using var store = LsmStore.Open("/store", new StorageOptions(), files);
        await CommitAsync(store, [rows[0]]);
        var before = store.Statistics.Commits.LogBytesWritten;
        foreach (var pair in rows.Skip(1).Chunk(2)) await CommitAsync(store, pair);

        await using var recovered = LsmStore.Open("/store", new StorageOptions(), files.AfterCrash());
        Assert.Equal(rows[^1], recovered.Get(Key)!.Value.ToArray());
        return (store.Statistics.Commits.LogBytesWritten - before) / Writes;
    }

    private static async Task CommitAsync(LsmStore store, byte[][] records)
    {
        var round = new CommitRound();
        var row = round.GetOrAddRow(RowId.FromRowKey(Key), before: null, out _);
        row.Set(new FetchedRow(Key, store.Get(Key)));
        foreach (var record in records) round.Replace(row, record);
        await store.CommitAsync(round.Seal());
    }

    /// <summary>A strong counter whose additions each have their own writer, once it has begun to evict them.</summary>
    private static IEnumerable<byte[]> Registers()
    {
        var source = new Guid(1, 2, 3, new byte[8]);
        var register = new Register();
        for (var write = 1; ; write++)
        {
            var id = new WriteId(source, HybridTimestamp.Of(Now + write).Value).StoredForm;
            register = register.Apply(new Add("key", 1) { WriteId = id }, isRepeated: false, Now).Next;
            if (write > Register.RecentLimit) yield return Encode(register, write);
        }
    }

    private static byte[] Encode(Register register, int round)
    {
        var ballot = new Ballot((ulong)round, 1);
        return RegisterCodec.Encode(new RegisterRecord(ballot, ballot, register));
    }

    /// <summary>A set that gains one member and loses another with each write.</summary>
    private static IEnumerable<byte[]> Sets(string contentType)
    {
        var members = new SortedSet<int>(Enumerable.Range(0, 2_000).Select(number => 2 * number));
        var actor = new VersionActor(new ReplicaId(1), 1);
        for (var write = 1; ; write++)
        {
            members.Add((62 * write) + 1);
            members.Remove(4_000 - (34 * write));
            var version = new Sibling
            {
                Dot = new Dot(actor, (ulong)write),
                Past = VersionVector.Empty,
                WriteId = new WriteId(Guid.Empty, (ulong)write),
                Timestamp = HybridTimestamp.Of(Now + write),
                ContentType = contentType,
                Value = Encoding.UTF8.GetBytes($"[{string.Join(',', members.Select(member => $"\"member-{member:0000}\""))}]"),
            };
            yield return RecordCodec.Encode(new Record(VersionVector.Empty.With(version.Dot), [version]));
        }
    }
}
