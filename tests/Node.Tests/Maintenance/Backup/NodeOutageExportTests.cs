using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Xunit.Abstractions;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Exports all partitions of 24 members. Member m is in rack m % 3, and each partition has one owner in each rack.</summary>
public sealed class NodeOutageExportTests(ITestOutputHelper output)
{
    private const int Members = 24;
    private const int Partitions = 64;

    private static readonly byte[] Value = RecordCodec.Encode(Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(new ReplicaId(1), 1), 1),
        WriteId = new WriteId(Guid.Empty, 1),
        Timestamp = new HybridTimestamp(1),
        Value = "value"u8.ToArray(),
    }));

    private static readonly ReplicaId[] MemberIds = [.. NewCluster().Ring.Members.Select(member => member.ReplicaId)];

    public enum Bug
    {
        None,
        SurveyMissesRows,
        SurveyPrecedesBackup,
    }

    [Theory]
    [InlineData(24)]
    [InlineData(60)]
    public async Task Range_should_cost_fewer_than_twelve_requests_in_a_cluster_of_any_size(int members)
    {
        var cluster = NewCluster(members);
        var keys = Fill(cluster, 500);

        var backup = await ExportAsync(cluster, new RangeExport(cluster), "first");

        output.WriteLine($"{cluster.Steps} requests for {Partitions} ranges");
        Assert.Equal(keys.Order(), backup.Keys.Order());
        Assert.InRange(cluster.Steps, 1, (9 * Partitions) + members);
    }

    [Fact]
    public async Task Rack_that_is_lost_during_a_backup_should_leave_it_complete_and_make_the_next_one_partial()
    {
        var cluster = NewCluster();
        var keys = Fill(cluster, 500);
        var export = new RangeExport(cluster);
        var rack = Enumerable.Range(0, Members).Where(member => member % 3 == 1).Select(IdOf).ToList();
        cluster.BeforeStep(100, () => cluster.Down.UnionWith(rack));

        var first = await ExportAsync(cluster, export, "first");
        var second = await ExportAsync(cluster, export, "second", ExportTolerance.UnreadableMembers);

        Assert.Equal(keys.Order(), first.Keys.Order());
        Assert.Equal(keys.Order(), second.Keys.Order());
        Assert.All(second.Gaps, gap => Assert.Equal(rack.Select(cluster.Ring.NameOf), gap.Nodes));
        await Assert.ThrowsAsync<ExportException>(() => ExportAsync(cluster, export, "third"));
    }

    [Fact]
    public async Task Survey_should_not_rule_out_a_member_that_has_owned_the_partition_since()
    {
        var cluster = NewCluster();
        var export = new RangeExport(cluster);
        await ExportAsync(cluster, export, "first");
        var moved = cluster.Ring.Document.Partitions.Select(partition => partition with { ChangedInEpoch = 9 });
        cluster.Ring = new Ring(cluster.Ring.Document with { Epoch = 9, Partitions = [.. moved] });
        cluster.Store("moved", Value, FallbacksOf(cluster, "moved").First());

        Assert.Equal(["moved"], (await ExportAsync(cluster, export, "first")).Keys);
    }

    [Fact]
    public async Task Fallback_node_in_another_data_center_should_count_as_a_possible_holder()
    {
        var ring = NewCluster().Ring.Document;
        var cluster = new FakeExportSource(_ => ring with
        {
            Replicas = 6,
            DataCenters = [new("east", 3), new("west", 3)],
            Members = [.. ring.Members.Select((member, index) => member with { DataCenter = index < 12 ? "east" : "west" })],
            Partitions = [new Partition([0, 1, 2, 12, 13, 14], ChangedInEpoch: 1)],
        }, Members);
        cluster.Down.UnionWith([IdOf(1), IdOf(13)]);
        Assert.Empty((await ExportAsync(cluster, new RangeExport(cluster), "owners")).Gaps);

        cluster.Down.Remove(IdOf(13));
        cluster.Down.Add(IdOf(20));

        await Assert.ThrowsAsync<ExportException>(() => ExportAsync(cluster, new RangeExport(cluster), "fallback"));
    }

    [Fact]
    public async Task Strong_key_without_a_majority_should_be_exported_only_as_unconfirmed()
    {
        var cluster = new FakeExportSource();
        var register = new Register { IsDeleted = false, Value = "value"u8.ToArray(), Revision = 1 };
        cluster.Store("strong/k", RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(1, 1), register)), FakeExportSource.A);
        cluster.Down.UnionWith([FakeExportSource.B, FakeExportSource.C]);
        var export = new RangeExport(cluster);

        await Assert.ThrowsAsync<ExportException>(() => ExportAsync(cluster, export, "first", ExportTolerance.UnreadableMembers));
        Assert.Equal(["strong/k"], (await ExportAsync(cluster, export, "first", ExportTolerance.Unconfirmed)).Keys);

        cluster.Down.Add(FakeExportSource.A);
        Assert.True(Assert.Single((await ExportAsync(cluster, export, "first", ExportTolerance.Unconfirmed)).Gaps).LacksOwners);
    }

    [Fact]
    public Task Backup_should_have_every_acknowledged_write_or_name_its_holders() => Seeded.RunAsync(40, async seed =>
        Assert.Empty(await FindUnreportedLossesAsync(seed, Bug.None)));

    [Theory]
    [InlineData(Bug.SurveyMissesRows)]
    [InlineData(Bug.SurveyPrecedesBackup)]
    public async Task Planted_bug_should_lose_a_write(Bug bug) => Assert.NotEmpty(await FindUnreportedLossesAsync(seed: 1, bug));

    [Fact]
    public Task Backup_should_be_complete_during_an_endless_rolling_restart() => Seeded.RunAsync(10, async seed =>
    {
        var random = new Random(seed);
        var cluster = NewCluster();
        var keys = Fill(cluster, 200);
        var restarting = random.Next(Members);
        cluster.Down.Add(IdOf(restarting));
        var export = new RangeExport(cluster);
        List<string> found = [];

        // Each member goes down before this node has noticed that the previous one is back.
        for (var (partition, attempts) = (0, 0); partition < Partitions; attempts++)
        {
            Assert.InRange(attempts, 0, 2 * Partitions);
            if (cluster.Down.Count == 2) cluster.Down.RemoveWhere(member => member != IdOf(restarting));
            else if (random.Next(2) == 0) cluster.Down.Add(IdOf(restarting = (restarting + 1) % Members));
            try
            {
                found.AddRange((await ExportAsync(cluster, export, "first", partition, ExportTolerance.None)).Keys);
                partition++;
            }
            catch (ExportException)
            {
                // The CLI repeats the request.
            }
        }

        Assert.Equal(keys.Order(), found.Order());
    });

    /// <summary>Stores writes on any two members, and takes a backup while members fail, return and hand off their copies.</summary>
    private static async Task<List<string>> FindUnreportedLossesAsync(int seed, Bug bug)
    {
        var random = new Random(seed);
        var cluster = NewCluster();
        var export = new RangeExport(cluster);
        await ExportAsync(cluster, export, bug == Bug.SurveyPrecedesBackup ? "backup" : "earlier");
        cluster.HidesRowsFromSurveys = bug == Bug.SurveyMissesRows;
        List<string> keys = [.. Enumerable.Range(0, 150).Select(number => $"k{number}")];
        List<(string Key, ReplicaId Holder, ReplicaId Owner)> hints = [];
        foreach (var key in keys)
        {
            var fallbacks = new Queue<ReplicaId>(FallbacksOf(cluster, key).OrderBy(_ => random.Next()));
            foreach (var owner in OwnersOf(cluster, key).OrderBy(_ => random.Next()).Take(2).ToList())
            {
                var holder = random.Next(2) == 0 ? owner : fallbacks.Dequeue();
                cluster.Store(key, Value, holder);
                if (holder != owner) hints.Add((key, holder, owner));
            }
        }

        var downLimit = seed % 10;
        while (cluster.Down.Count < downLimit / 2) cluster.Down.Add(IdOf(random.Next(Members)));
        cluster.OnStep = () =>
        {
            var member = IdOf(random.Next(Members));
            if (random.Next(20) == 0 && !cluster.Down.Remove(member) && cluster.Down.Count < downLimit) cluster.Down.Add(member);
            if (random.Next(6) != 0 || hints.Count == 0) return;
            var hint = hints[random.Next(hints.Count)];
            if (cluster.Down.Overlaps([hint.Holder, hint.Owner])) return;
            cluster.Store(hint.Key, Value, hint.Owner);
            cluster.Remove(hint.Key, hint.Holder);
            hints.Remove(hint);
        };

        List<string> lost = [];
        for (var partition = 0; partition < Partitions; partition++)
        {
            var (found, gaps) = await ExportAsync(cluster, export, "backup", partition, ExportTolerance.UnreadableMembers);
            var named = gaps.SelectMany(gap => gap.Nodes).ToList();
            var missing = keys.Where(key => cluster.Ring.PartitionOf(TokenOf(key)) == partition).Except(found);
            lost.AddRange(missing.Where(key => !cluster.Ring.Members.Any(
                member => named.Contains(member.Name) && cluster.RecordOf(member.ReplicaId, key) is not null)));
        }

        return lost;
    }

    private static FakeExportSource NewCluster(int members = Members) => new(ring => ring with
    {
        ConflictRules = [],
        Partitions =
        [
            .. Enumerable.Range(0, Partitions)
                .Select(first => new Partition([first % members, (first + 1) % members, (first + 2) % members], ChangedInEpoch: 1)),
        ],
    }, members);

    private static ReplicaId IdOf(int member) => MemberIds[member];

    private static Token TokenOf(string key) => Token.Of(Encoding.UTF8.GetBytes(key));

    private static ReplicaId[] OwnersOf(FakeExportSource cluster, string key) =>
        [.. cluster.Ring.OwnerIdsOf(cluster.Ring.PartitionOf(TokenOf(key)))];

    private static IEnumerable<ReplicaId> FallbacksOf(FakeExportSource cluster, string key) =>
        cluster.Ring.Members.Select(member => member.ReplicaId).Except(OwnersOf(cluster, key));

    private static List<string> Fill(FakeExportSource cluster, int count)
    {
        List<string> keys = [.. Enumerable.Range(0, count).Select(number => $"k{number}")];
        foreach (var key in keys) cluster.Store(key, Value, OwnersOf(cluster, key));
        return keys;
    }

    private static async Task<Exported> ExportAsync(
        FakeExportSource cluster, RangeExport export, string backup, ExportTolerance tolerance = ExportTolerance.None)
    {
        var all = new Exported([], []);
        for (var partition = 0; partition < cluster.Ring.Document.Partitions.Length; partition++)
        {
            var (keys, gaps) = await ExportAsync(cluster, export, backup, partition, tolerance);
            all.Keys.AddRange(keys);
            all.Gaps.AddRange(gaps);
        }

        return all;
    }

    private static async Task<Exported> ExportAsync(
        FakeExportSource cluster, RangeExport export, string backup, int partition, ExportTolerance tolerance)
    {
        ReadOnlyMemory<byte> response = default;
        var request = new ExportRequest(cluster.Ring.RangeOf(partition), Snapshot: 0, []) { Backup = backup, Tolerance = tolerance };
        await export.RunAsync(request, body => Task.FromResult(response = body.ToArray()), CancellationToken.None);
        var exported = new Exported([], []);
        if (tolerance != ExportTolerance.None && ExportGap.Read(ref response) is { IsEmpty: false } gap) exported.Gaps.Add(gap);
        Assert.Equal(request.Range.Last.Value, ExportedRange.Read(response.Span).Last);
        for (var entries = response[ExportedRange.Bytes..]; !entries.IsEmpty;)
            exported.Keys.AddRange(BackupEntry.Read(ref entries).Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span)));
        return exported;
    }

    private sealed record Exported(List<string> Keys, List<ExportGap> Gaps);
}
