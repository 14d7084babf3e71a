using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.LocalBackupModes;
using static AkkaKv.Node.Tests.FakeExportSource;

namespace AkkaKv.Node.Tests;

/// <summary>A and B are the owners in west, where E is a fallback node. C and D are the owners in east.</summary>
public sealed class LocalExportTests
{
    private readonly FakeExportSource _cluster = new(ring => ring with
    {
        Members = [.. ring.Members.Select((member, index) => member with { DataCenter = index is 2 or 3 ? "east" : "west" })],
        DataCenters = [new DataCenterReplicas("east", 2), new DataCenterReplicas("west", 2)],
        Replicas = 4,
        Partitions = [new Partition([0, 1, 2, 3], ChangedInEpoch: 1)],
    });

    [Theory]
    [InlineData("", false, Unconfirmed)]
    [InlineData("C", false, Unconfirmed)]
    [InlineData("CD", true, Isolated)]
    [InlineData("BCD", true, Unconfirmed)]
    public void Plan_should_depend_on_the_members_that_are_down(string down, bool isRequired, string mode)
    {
        _cluster.Down.UnionWith(down.Select(name => new ReplicaId((ulong)(name - 'A' + 1))));

        var plan = LocalExport.Plan(_cluster.Ring, "west", _cluster.IsReachable, new DownMembers(_cluster.Down), _ => false);

        Assert.Equal((isRequired, mode), (plan.IsRequired, plan.Mode));
    }

    [Fact]
    public async Task Export_should_read_every_local_member_and_no_remote_one()
    {
        _cluster.Store("owned", Accepted(1, "v"), A, B);
        _cluster.Store("hinted", Accepted(1, "v"), E);
        _cluster.Store("remote", Accepted(1, "v"), C, D);

        Assert.Equal(["hinted", "owned"], (await ExportAsync(Unconfirmed)).Keys.Order());
    }

    [Fact]
    public async Task Export_should_fail_if_a_local_write_could_be_missing()
    {
        _cluster.Down.UnionWith([B, E]);

        var failure = await Assert.ThrowsAsync<ExportException>(() => ExportAsync(Unconfirmed));

        Assert.Contains("n2 (unreachable), n5 (unreachable)", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Strong_key_should_have_the_newest_local_value()
    {
        _cluster.Store("strong/k", Accepted(1, "old"), A);
        _cluster.Store("strong/k", Accepted(2, "chosen"), B, C, D);
        Assert.Equal("chosen", (await ExportAsync(Isolated))["strong/k"]);

        _cluster.Rebuilding.Add(B);
        Assert.True((await Assert.ThrowsAsync<ExportException>(() => ExportAsync(Isolated))).IsIsolationLost);
        Assert.Equal("old", (await ExportAsync(Unconfirmed))["strong/k"]);
    }

    [Theory]
    [InlineData(null, "before")]
    [InlineData(4UL, "before")]
    [InlineData(5UL, "after")]
    public async Task Intent_should_follow_the_newest_local_decision(ulong? decidedAttempt, string expected)
    {
        var attempt = new AttemptId(Guid.NewGuid(), 5);
        var intent = new Intent(attempt) { Changes = 1, Value = new StoredValue("after"u8.ToArray()), StagedBy = new(Guid.NewGuid(), 1) };
        var staged = new Register { IsDeleted = false, Value = "before"u8.ToArray(), Revision = 1, Intent = intent };
        _cluster.Store("strong/k", Accepted(2, staged), A, B);
        if (decidedAttempt is { } number)
        {
            var key = Encoding.UTF8.GetString(TransactionKeys.Decision(attempt.Decision));
            _cluster.Store(key, Accepted(1, DecisionOf(3)), A);
            _cluster.Store(key, Accepted(2, DecisionOf(number)), B);
        }

        Assert.Equal(new Dictionary<string, string> { ["strong/k"] = expected }, await ExportAsync(Isolated));

        _cluster.Unverified.UnionWith([A, B]);
        await Assert.ThrowsAsync<ExportException>(() => ExportAsync(Isolated));
        Assert.Equal(new Dictionary<string, string> { ["strong/k"] = expected }, await ExportAsync(Unconfirmed));

        static Register DecisionOf(ulong attempt) =>
            new() { IsDeleted = false, Value = new Decision(attempt, ["strong/k"u8.ToArray()]).Encode(), Revision = attempt };
    }

    private static byte[] Accepted(ulong round, string value) =>
        Accepted(round, new Register { IsDeleted = false, Value = Encoding.UTF8.GetBytes(value), Revision = round });

    private static byte[] Accepted(ulong round, Register register) =>
        RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(round, 1), register));

    private async Task<Dictionary<string, string>> ExportAsync(string mode)
    {
        byte[] response = [];
        var request = new ExportRequest(TokenRange.All, Snapshot: 0, []) { Local = new LocalExport("west", mode) };
        await new RangeExport(_cluster).RunAsync(request, body => Task.FromResult(response = body.ToArray()), CancellationToken.None);
        Dictionary<string, string> rows = [];
        for (ReadOnlyMemory<byte> rest = response.AsMemory(ExportedRange.Bytes); !rest.IsEmpty;)
        {
            foreach (var row in BackupEntry.Read(ref rest).Rows)
            {
                var value = RecordCodec.Decode(row.Record).Versions[0].Value;
                rows.Add(Encoding.UTF8.GetString(row.Key.Span), Encoding.UTF8.GetString(value.Span));
            }
        }

        return rows;
    }
}
