using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class FindingsTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider _time = new(Noon);

    private readonly ClusterView _healthy = new("n1", new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)))) { FailuresSurvivable = 1, Disks = [("n1", Free(500))], Now = Noon };

    [Fact]
    public void Cluster_that_is_healthy_should_have_no_findings() => Assert.Empty(Findings.Of(_healthy));

    [Fact]
    public void Blocked_purges_should_be_reported_after_an_hour()
    {
        var (log, view) = (new FindingLog(_time), _healthy with { PurgeBlockedBy = "n4 holds stray copies" });
        Assert.Empty(log.Take(Findings.Of(view)));

        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal(
            "Tombstones are accumulating on n1, because purges are blocked: n4 holds stray copies.",
            Assert.Single(log.Take(Findings.Of(view))).What);
    }

    [Fact]
    public void Each_finding_should_say_what_is_wrong_and_the_next_step_the_most_urgent_first()
    {
        var hour = Noon - TimeSpan.FromHours(1);
        var findings = Findings.Of(_healthy with
        {
            Waiting = [new WaitingNode(CardOf("n4"), hour)],
            Absent = [new AbsentMember("n2", IsDown: true, hour, ["n1", "n3"]) { Reason = "it is silent" }, new AbsentMember("n3", IsDown: false, hour, ["n1"])],
            ClockLeadMilliseconds = -2500,
            Disks = [("n1", new SpaceInfo { ReadOnlyBecause = "the disk is full", LostRanges = 2 })],
            Hints = [("n3", new HintTotals(new ReplicaId(3), 7, 100, 0, 1), hour), ("n2", new HintTotals(new ReplicaId(2), 1, 10, 0, 1), Noon)],
            FailuresSurvivable = 0,
        }).ToList();

        Assert.Equal(
            [
                "n2 is down (reported by n1 and n3): it is silent.",
                "n1 cannot reach n3, and no other node confirms that it is down.", "n1 is read-only: the disk is full.",
                "n1 has lost rows in 2 ranges and is restoring them from other replicas.", "The clock on n1 is 2.5 s behind the other nodes.",
                "Another node failure would leave some keys without a quorum of owners.", "n1 has undelivered hints for n3: 7 keys.",
                "n4 is waiting to join the ring.",
            ],
            findings.Select(finding => finding.What));
        Assert.All(findings, finding => Assert.NotEmpty(finding.NextStep));
        Assert.Equal(["akkakv hints", "akkakv cluster join n4"], findings.Select(finding => finding.Command).Where(command => command.Length > 0));
        Assert.Equal("Free space or repair the disk on n1. Restart n2, n3.", findings.Single(finding => finding.Kind == "no-failure-survivable").NextStep);
    }

    [Fact]
    public void Clock_of_a_peer_and_a_disk_that_is_nearly_full_should_be_findings()
    {
        var findings = Findings.Of(_healthy with { ClocksOff = [("n2", 61_000)], Disks = [("n1", Free(500)), ("n3", Free(31))], PartitionsWithoutWriteQuorum = 4, FailuresSurvivable = 0 });

        Assert.Equal(["no-write-quorum", "disk-space", "clock"], findings.Select(finding => finding.Kind));
        Assert.Contains(findings, finding => finding.What == "The clock on n2 is 61.0 s ahead of the other nodes.");
        Assert.Contains(findings, finding => finding.What == "The disk on n3 is nearly full: 3.1% free.");
    }

    [Theory]
    [InlineData("n2 is down (reported by n1).", "n1")]
    [InlineData("n2 is down (reported by n1, n3 and n4).", "n1,n3,n4")]
    public void Down_member_should_be_reported_with_its_witnesses(string expected, string witnesses)
    {
        var view = _healthy with { Absent = [new AbsentMember("n2", IsDown: true, Noon, [.. witnesses.Split(',')])] };

        Assert.Equal(expected, Findings.Of(view).Single(finding => finding.Kind == "member-down").What);
    }

    [Fact]
    public void Missing_write_quorum_should_mention_reads_if_members_are_unreachable()
    {
        var view = _healthy with { PartitionsWithoutWriteQuorum = 4, Absent = [new AbsentMember("n2", IsDown: true, Noon, ["n1"])] };

        var finding = Findings.Of(view).Single(found => found.Kind == "no-write-quorum");

        Assert.EndsWith("Reads can fail too.", finding.What, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_write_quorum_should_distinguish_strict_writes_from_sloppy_ones()
    {
        var finding = Assert.Single(Findings.Of(_healthy with { PartitionsWithoutWriteQuorum = 4, FailuresSurvivable = 0 }));

        Assert.Contains("Strict writes to them fail", finding.What, StringComparison.Ordinal);
        Assert.EndsWith("fallback nodes.", finding.What, StringComparison.Ordinal);
    }

    [Fact]
    public void Read_only_member_should_also_report_its_full_disk()
    {
        var disk = Free(0);
        disk.ReadOnlyBecause = "it cannot store its vote";

        Assert.Equal(["disk", "disk-space"], Findings.Of(_healthy with { Disks = [("n1", disk)] }).Select(finding => finding.Kind));
    }

    private static SpaceInfo Free(long bytes) => new() { FreeBytes = bytes, CapacityBytes = 1000 };

    /// <summary>A node chooses its own name, and an operator pastes the command into a shell.</summary>
    [Theory]
    [InlineData("n4; reboot", "'n4; reboot'")]
    [InlineData("it's", @"'it'\''s'")]
    [InlineData("--help", "'--help'")]
    public void Name_of_another_node_should_stay_one_word_in_a_command(string name, string word) =>
        Assert.Equal("akkakv cluster join " + word, Assert.Single(Findings.Of(_healthy with { Waiting = [new WaitingNode(CardOf(name), Noon)] })).Command);

    [Fact]
    public void Stalled_moves_should_be_reported()
    {
        var moving = _healthy with { Ring = new Ring(RingChange.Apply(_healthy.Ring.Document, [new JoinEdit(Rings.CardOf(4))])) };
        var log = new FindingLog(_time);
        Assert.Empty(log.Take(Findings.Of(moving)));
        _time.Advance(Findings.StalledMoveThreshold);
        var progress = moving with { Moves = new MoveStatistics(1, 0, 1024, 0) };
        Assert.Empty(log.Take(Findings.Of(progress)));
        _time.Advance(Findings.StalledMoveThreshold);

        var finding = Assert.Single(log.Take(Findings.Of(progress)));

        Assert.Equal(("moves-stand", Noon + Findings.StalledMoveThreshold), (finding.Kind, finding.Since));
        Assert.Equal("akkakv cluster resume", Assert.Single(log.Take(Findings.Of(progress with { IsPaused = true }))).Command);
    }

    [Fact]
    public void Finding_should_report_the_start_of_its_current_occurrence()
    {
        var log = new FindingLog(_time);
        var off = _healthy with { ClockLeadMilliseconds = 5000 };
        Assert.Equal(Noon, Assert.Single(log.Take(Findings.Of(off))).Since);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(Noon, Assert.Single(log.Take(Findings.Of(off with { ClockLeadMilliseconds = 6000 }))).Since);

        Assert.Empty(log.Take(Findings.Of(_healthy)));
        Assert.Equal(Noon + TimeSpan.FromMinutes(1), Assert.Single(log.Take(Findings.Of(off))).Since);
    }

    [Fact]
    public void Node_that_waits_should_be_forgotten_when_it_falls_silent()
    {
        var waiting = new WaitingNodes(_time);
        var card = CardOf("n4");
        waiting.Note(card);
        waiting.Note(Rings.CardOf(1));
        _time.Advance(TimeSpan.FromSeconds(10));
        waiting.Note(card);
        Assert.Equal(new WaitingNode(card, Noon), Assert.Single(waiting.Outside(_healthy.Ring)));

        _time.Advance(TimeSpan.FromSeconds(16));
        Assert.Empty(waiting.Outside(_healthy.Ring));
        waiting.Note(card);
        Assert.Equal(new WaitingNode(card, Noon + TimeSpan.FromSeconds(26)), Assert.Single(waiting.Outside(_healthy.Ring)));
    }

    /// <summary>The member card of a node that is not in the test ring.</summary>
    private static MemberCard CardOf(string name) => Rings.CardOf(4) with { Name = name };
}
