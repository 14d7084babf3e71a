using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A ring converges on the configured replica count in every data center and reports under-replication.</summary>
public sealed class RingCopiesTests
{
    /// <summary>
    /// Each case lists the nodes per data center, then the steps. After each step's moves, it expects the configured and actual owner
    /// counts per data center, W and R.
    /// </summary>
    [Theory]
    [InlineData("e e e", "remove n3", "e 2/3 W2 R2", "join e", "e 3/3 W2 R2")]
    [InlineData("e e e", "recover n2 n3", "e 1/3 W2 R2", "join e", "e 2/3 W2 R2", "join e", "e 3/3 W2 R2")]
    [InlineData("e e e", "replicas 2", "e 2/2 W2 R2", "leave n3", "e 2/2 W2 R2", "replicas 1", "e 1/1 W1 R1", "replicas 3", "e 2/3 W2 R2")]
    [InlineData("e e e e e", "replicas 5", "e 5/5 W3 R3", "replicas 3", "e 3/3 W2 R2", "replicas 1", "e 1/1 W1 R1", "replicas 3", "e 3/3 W2 R2")]
    [InlineData("e e e", "join w", "e 3/3 w 1/3 W2 R2", "join w", "e 3/3 w 2/3 W2 R2", "join w", "e 3/3 w 3/3 W2 R2", "join n", "e 3/3 w 3/3 n 1/3 W2 R2")]
    [InlineData("e e e", "join w", "e 3/3 w 1/3 W2 R2", "replicas w=1", "e 3/3 w 1/1 W2 R2", "remove n4", "e 3/3 w 0/1 W2 R2", "replicas w=0", "e 3/3 W2 R2")]
    [InlineData("e e w w", "replicas 2", "e 2/2 w 2/2 W2 R2", "recover n1 n2", "e 0/2 w 2/2 W2 R2", "join e", "e 1/2 w 2/2 W2 R2")]
    public void Ring_should_have_the_configured_replica_count_capped_by_the_node_count(string nodes, params string[] script)
    {
        var ring = Founded(nodes.Split(' '));
        for (var step = 0; step < script.Length; step += 2)
        {
            var words = script[step].Split(' ');
            ring = Finished(words[0] == "recover" ? RingChange.Recovered(ring, words[1..]) : RingChange.Apply(ring, [EditOf(ring, words)]));
            Assert.Equal($"{script[step]}: {script[step + 1]}", $"{script[step]}: {Text(ring)}");
            var isShort = RingCopies.Wanted(ring)
                .Any(wished => ring.Members.Count(member => IsIn(ring, member, wished.Name)) < wished.Replicas);
            Assert.Equal(isShort, RingCopies.Findings(ring).Any());
        }
    }

    [Theory]
    [InlineData("e e e w w w", 0, "e 3/3 W2 R2")]
    [InlineData("e e e w w w", 3, "e 3/3 W2 R2")]
    [InlineData("e e e w w w n n n", 1, "e 3/3 n 3/3 W2 R2")]
    public void Data_center_should_retire_in_one_plan_in_any_order(string nodes, int position, string expected)
    {
        var ring = Finished(RingChange.Apply(Founded(nodes.Split(' ')), [new ReplicasEdit(3)]));
        List<RingEdit> edits = [new LeaveEdit("n4"), new LeaveEdit("n5"), new LeaveEdit("n6")];
        edits.Insert(position, ReplicasEdit.Parse(["w=0"]));
        for (var count = 1; count < edits.Count; count++)
        {
            Assert.NotNull(RingPlan.Of(ring, edits[..count]).Obstacle);
            Assert.Throws<RingChangeException>(() => RingChange.Apply(ring, edits[..count]));
        }

        var moving = RingPlan.Of(ring, edits).After;
        var read = Assert.Single(new Ring(moving).RequirementOf(0, Consistency.Default, moving.ReadQuorum, "e").Groups);
        Assert.Equal((2, 3), (read.Required, read.Owners.Length));
        Assert.Equal(expected, Text(Finished(moving)));
        Assert.Equal(Text(ring), Text(Finished(RingChange.Cancelled(moving))));
    }

    [Fact]
    public void Leave_should_be_rejected_if_it_would_drop_a_replica()
    {
        var ring = Founded("e", "e", "e");
        Assert.Contains("akkakv cluster replicas", Fault(new LeaveEdit("n3")), StringComparison.Ordinal);
        Assert.Equal("e 2/2 W2 R2", Text(Finished(RingChange.Apply(ring, [new ReplicasEdit(2), new LeaveEdit("n3")]))));
        Assert.Contains("Data center 'w'", Fault(ReplicasEdit.Parse(["w=2"])), StringComparison.Ordinal);
        Assert.Contains("1 to 100", Fault(new ReplicasEdit(101)), StringComparison.Ordinal);
        Assert.Contains("still has members", Fault(new ReplicasEdit(0)), StringComparison.Ordinal);

        string Fault(RingEdit edit) => Assert.Throws<RingChangeException>(() => RingChange.Apply(ring, [edit])).Message;
    }

    [Theory]
    [InlineData("")]
    [InlineData("=3")]
    [InlineData("e=")]
    [InlineData("e=-1")]
    [InlineData("3.0")]
    [InlineData("99999999999")]
    public void Invalid_replica_count_should_be_rejected(string text) => Assert.Throws<FormatException>(() => ReplicasEdit.Parse([text]));

    [Fact]
    public void Ring_that_the_first_release_has_recovered_should_regain_its_replicas()
    {
        var ring = RingChange.Recovered(Founded("e", "e", "e"), ["n2", "n3"]) with { Replicas = 1 };
        Assert.All(ring.Partitions, partition => Assert.Single(partition.Target));

        ring = Finished(RingChange.Apply(Finished(ring), [new JoinEdit(Card(4, "e")), new JoinEdit(Card(5, "e"))]));
        Assert.Equal("e 1/1 W2 R2", Text(ring));
        ring = Finished(RingChange.Apply(ring, [RingCopies.Lowered(ring)!]));
        Assert.Equal("e 3/3 W2 R2", Text(ring));
        Assert.Null(RingCopies.Lowered(ring));
    }

    [Fact]
    public void New_data_center_should_serve_reads_only_once_it_has_all_data()
    {
        var joining = RingChange.Apply(Founded("e", "e", "e"), [new JoinEdit(Card(4, "w")), new JoinEdit(Card(5, "w"))]);
        var ring = new Ring(joining);
        Assert.Equal(["e", "w"], ring.DataCenters.AsEnumerable());
        foreach (var level in new[] { Consistency.Default, Consistency.LocalQuorum, Consistency.EachQuorum, Consistency.Quorum })
        {
            var group = Assert.Single(ring.RequirementOf(0, level, 2, "w").Groups);
            Assert.Equal((3, 2), (group.Owners.Length, group.Required));
        }

        // The new owner streams from all old owners, because any one of them may be missing a write.
        var partition = joining.Partitions[0];
        Assert.Equal([3, 4], RingMoves.PullersOf(joining, partition));
        Assert.Equal(3, RingMoves.SourcesOf(joining, partition, 3).Length);
    }

    [Fact]
    public void Canceling_a_replica_count_change_should_revert_it_completely()
    {
        var three = Founded("e", "e", "e", "e");
        var cancelled = RingChange.Cancelled(RingChange.Apply(three, [new ReplicasEdit(1)]));
        Assert.Equal("e 3/3 W2 R2", Text(cancelled));
        cancelled = RingChange.Cancelled(RingChange.Apply(three, [new JoinEdit(Card(5, "w"))]));
        Assert.Equal("e 3/3 W2 R2", Text(cancelled));

        // The configured count is kept even though there are too few nodes.
        var two = Finished(RingChange.Apply(Founded("e", "e", "e"), [new RemoveEdit("n1")]));
        Assert.Equal("e 2/3 W2 R2", Text(RingChange.Cancelled(RingChange.Apply(two, [new JoinEdit(Card(4, "e"))]))));
    }

    [Fact]
    public void Reads_should_overlap_writes_while_the_replica_count_changes()
    {
        for (var before = 1; before <= 7; before++)
        {
            for (var after = 1; after <= 7; after++)
            {
                foreach (var (write, read) in Enumerable.Range(1, before).SelectMany(write => Enumerable.Range(1, before).Select(read => (write, read))))
                {
                    var old = new DefaultQuorums(before, write, read);
                    var now = old.For(after);
                    var what = $"{old} to {now}";
                    Assert.True(now.Write <= after && now.Read <= after, what);
                    if (write + read <= before) continue;
                    Assert.True(now.Write + now.Read > after, what);
                    if (!now.MayFollow(old, before))
                    {
                        Assert.True(Math.Abs(before - after) > 1, what);
                        continue;
                    }

                    // Check three overlaps: an old-ring write read at the old owners, a new-ring write read under the old ring, and a read
                    // at the remaining owners.
                    Assert.True(write + now.Of(now.Read, before) > before, what);
                    Assert.True(now.Of(now.Write, before) + read > before, what);
                    if (after < before && !now.MustGather(before, after)) Assert.True(write - (before - after) + now.Read > after, what);
                }
            }
        }
    }

    private static RingEdit EditOf(RingDocument ring, string[] words) => words[0] switch
    {
        "join" => new JoinEdit(Card(ring.Members.Length + 1, words[1])),
        "leave" => new LeaveEdit(words[1]),
        "remove" => new RemoveEdit(words[1]),
        _ => ReplicasEdit.Parse(words[1..]),
    };

    private static string Text(RingDocument ring) => string.Join(' ', RingCopies.Wanted(ring).Select(wished =>
    {
        var counts = ring.Partitions.Select(partition => RingCopies.In(ring, partition.Owners, wished.Name).Count()).Distinct();
        return $"{(wished.Name.Length == 0 ? "e" : wished.Name)} {string.Join(',', counts)}/{wished.Replicas}";
    })) + $" W{ring.WriteQuorum} R{ring.ReadQuorum}";

    private static bool IsIn(RingDocument ring, RingMember member, string dataCenter) =>
        member.TakesShare && (ring.DataCenters.IsEmpty || member.DataCenter == dataCenter);

    private static MemberCard Card(int number, string dataCenter) =>
        new($"n{number}", (ulong)number, "127.0.0.1", 4000 + number, dataCenter, "r1", 1);

    /// <summary>
    /// A single-data-center ring as the first release created it: up to three replicas, ignoring the members' data center names.
    /// </summary>
    private static RingDocument Founded(params string[] dataCenters)
    {
        ImmutableArray<RingMember> members =
        [
            .. dataCenters.Select((dataCenter, place) => new RingMember(
                $"n{place + 1}", new ReplicaId((ulong)place + 1), "127.0.0.1", 4001 + place, dataCenter, "r1", 1, RingMemberState.Member)),
        ];
        var lists = ClaimPlanner.Claim([.. members.Select(member => member with { DataCenter = "" })], 16, [new DataCenterReplicas("", 3)]);
        return new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, new byte[8]),
            Epoch = 1,
            Members = members,
            Partitions = [.. lists.Select(list => new Partition(list, 1))],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }

    private static RingDocument Finished(RingDocument ring)
    {
        _ = new Ring(ring);
        for (var step = 0; RingMoves.Next(ring, AllDone.Instance) is { } next; step++)
        {
            Assert.True(step < 20, "The moves never come to an end.");
            _ = new Ring(next);
            ring = next;
        }

        return ring;
    }

    private sealed class AllDone : IMoveProgress
    {
        public static AllDone Instance { get; } = new();

        public long PersistedBy(ReplicaId member) => long.MaxValue;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => true;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => true;
    }
}
