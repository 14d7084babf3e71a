using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class MemberReportsTests : IDisposable
{
    private readonly LoneNode _node = new();
    private readonly List<string> _asked = [];

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task Concurrent_callers_should_share_one_round_of_requests()
    {
        var reports = Reports(member => $$"""{"name":"{{member.Name}}"}""");
        var first = await reports.GatherAsync(_node.Ring, withHistory: false);
        Assert.Same(first, await reports.GatherAsync(_node.Ring, withHistory: false));
        Assert.Equal("n1", Assert.Single(first).Value.GetProperty("name").GetString());
        Assert.Equal(["n1"], _asked);

        _node.Time.Advance(TimeSpan.FromSeconds(1));
        await reports.GatherAsync(_node.Ring, withHistory: false);
        Assert.Equal(["n1", "n1"], _asked);
    }

    [Fact]
    public async Task New_ring_should_start_a_new_round_because_it_may_have_new_members()
    {
        var reports = Reports(_ => "{}");
        await reports.GatherAsync(_node.Ring, withHistory: false);

        await reports.GatherAsync(new Ring(_node.Document with { Epoch = _node.Document.Epoch + 1 }), withHistory: false);
        await reports.GatherAsync(_node.Ring, withHistory: false);

        Assert.Equal(["n1", "n1"], _asked);
    }

    [Fact]
    public async Task Only_reachable_members_should_be_queried()
    {
        _node.Reaches(LoneNode.Second);
        var told = await Reports(_ => "{}").GatherAsync(_node.Ring, withHistory: true);
        Assert.Equal(["n1", "n2"], _asked.Order());
        Assert.Equal(2, told.Count);
    }

    [Fact]
    public async Task Security_section_should_outlast_a_missing_report_but_not_one_from_an_older_release()
    {
        string? json = null;
        var reports = Reports(_ => json);
        foreach (var (report, isKnown) in new[]
        {
            ("""{"security":{"openListeners":["http"],"added":1}}""", true), (null, true), ("{}", false), ("""{"security":7}""", false),
        })
        {
            json = report;
            _node.Time.Advance(TimeSpan.FromSeconds(1));
            await reports.GatherAsync(_node.Ring, withHistory: false);
            Assert.Equal(isKnown ? "http" : null, reports.LastSecurityOf(_node.Parts.Context.Self)?.OpenListeners.Single());
        }
    }

    [Theory]
    [InlineData(null)]
    [InlineData("{")]
    [InlineData("7")]
    public async Task Missing_or_malformed_report_should_be_left_out(string? json) =>
        Assert.Empty(await Reports(_ => json).GatherAsync(_node.Ring, withHistory: false));

    [Fact]
    public async Task Disk_of_a_member_should_be_known_from_a_refresh_when_a_later_request_times_out()
    {
        string? json = """{"space":{"freeBytes":3,"capacityBytes":100}}""";
        var reports = Reports(_ => json);
        await reports.RefreshAsync(_node.Ring);

        json = null;
        Assert.Empty(await reports.GatherAsync(_node.Ring, withHistory: false));

        Assert.Equal(new SpaceInfo { FreeBytes = 3, CapacityBytes = 100 }, reports.LastSpaceOf(_node.Parts.Context.Self));
    }

    [Theory]
    [InlineData("no-failure-survivable", "n2")]
    [InlineData("no-write-quorum", "n2, n3")]
    public async Task Read_only_members_should_not_count_toward_the_write_quorum(string kind, string full)
    {
        _node.Reaches(LoneNode.Second, LoneNode.Third);
        Assert.Equal(1, ClusterView.Of(_node.Parts)!.FailuresSurvivable);

        var reports = Reports(
            member => full.Contains(member.Name, StringComparison.Ordinal) ? """{"space":{"readOnlyBecause":"the disk is full"}}""" : "{}");
        await reports.RefreshAsync(_node.Ring);

        var view = ClusterView.Of(_node.Parts)!;
        Assert.Equal(0, view.FailuresSurvivable);
        Assert.Equal($"Free space or repair the disk on {full}.", Findings.Of(view).Single(finding => finding.Kind == kind).NextStep);
    }

    [Fact]
    public async Task Autoscaler_should_stay_in_the_status_while_its_node_is_unreachable()
    {
        _node.Reaches(LoneNode.Second);
        var reports = Reports(member => member.Name == "n2" ? """{"autoscaler":{"node":"n2","state":"steady"}}""" : "{}");
        await reports.RefreshAsync(_node.Ring);
        Assert.Equal("steady", reports.PeerAutoscaler?.State);

        _node.Parts.Peers.States[LoneNode.Second] = new PeerState(false, "lost");
        await reports.RefreshAsync(_node.Ring);

        Assert.Equal(("n2", "unreachable"), (reports.PeerAutoscaler?.Node, reports.PeerAutoscaler?.State));
    }

    private MemberReports Reports(Func<RingMember, string?> response)
    {
        _node.Parts.Reports.Send = (member, _) =>
        {
            _asked.Add(member.Name);
            return Task.FromResult(response(member) is { } json ? new NodeReport(member.ReplicaId.Value, Encoding.UTF8.GetBytes(json)) : null);
        };
        return _node.Parts.Reports;
    }
}
