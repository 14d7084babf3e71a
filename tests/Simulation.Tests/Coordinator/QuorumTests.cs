using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Quorum counting for writes and reads. A, B and C are owners; D and E are not.</summary>
public sealed class QuorumTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);
    private static readonly ReplicaId D = new(4);
    private static readonly ReplicaId E = new(5);
    private static readonly ImmutableArray<ReplicaId> Owners = [A, B, C];
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddYears(60);

    [Fact]
    public void Write_quorum_should_be_met_by_w_distinct_owners()
    {
        var quorum = Write(required: 2);
        quorum.Acknowledged(A);
        quorum.Acknowledged(A);
        quorum.Acknowledged(D);
        Assert.False(quorum.HasQuorum);
        quorum.Acknowledged(C);
        Assert.True(quorum.HasQuorum);
        Assert.Equal([A, C], quorum.Durable.Order());
    }

    [Fact]
    public void Write_should_be_impossible_once_too_few_can_still_respond()
    {
        var quorum = Write(required: 2);
        quorum.Failed(A);
        Assert.False(quorum.CannotReachQuorum);
        quorum.Acknowledged(B);
        quorum.Failed(B);
        Assert.False(quorum.CannotReachQuorum);
        quorum.Failed(C);
        Assert.True(quorum.CannotReachQuorum);
        Assert.Equal(1, quorum.Weakest.Count);
    }

    [Fact]
    public void Write_that_requires_more_replicas_than_exist_should_be_impossible_immediately() =>
        Assert.True(Write(required: 4).CannotReachQuorum);

    [Fact]
    public void Fallback_should_count_for_the_owner_that_its_hint_names()
    {
        var quorum = Write(required: 3);
        quorum.Acknowledged(A);
        // A node counts once, however many owners it holds hints for.
        quorum.Acknowledged(D, B);
        quorum.Acknowledged(D, C);
        Assert.Equal([A, D], quorum.Durable.Order());
        // B is already counted, so a second fallback node for B adds nothing.
        quorum.Acknowledged(E, B);
        quorum.Acknowledged(B);
        Assert.False(quorum.HasQuorum);
        quorum.Acknowledged(E, C);
        Assert.True(quorum.HasQuorum);
        Assert.Equal([A, D, E], quorum.Durable.Order());
    }

    [Fact]
    public void Read_should_query_r_replicas_plus_one_per_failure_or_hedge()
    {
        var quorum = Read(required: 2);
        Assert.Equal([A, B], quorum.Next(Now));
        Assert.Empty(quorum.Next(Now));
        quorum.Failed(A);
        Assert.Equal([C], quorum.Next(Now));
        quorum.Hedge();
        Assert.Equal([D], quorum.Next(Now));
        Assert.False(quorum.IsExhausted);
    }

    [Fact]
    public void Read_quorum_should_be_met_by_r_responses_if_one_has_a_value()
    {
        var quorum = Read(required: 2);
        quorum.Next(Now);
        quorum.Responded(A, null);
        Assert.False(quorum.IsEnough(Now));
        quorum.Responded(B, Value());
        Assert.True(quorum.IsEnough(Now));
        Assert.False(quorum.IsSloppy);
        Assert.Equal([A], quorum.StaleOwners());
        Assert.False(quorum.IsAgreed);
    }

    [Fact]
    public void Read_should_agree_when_r_owners_hold_the_same_record()
    {
        var quorum = Read(required: 2);
        quorum.Next(Now);
        quorum.Responded(A, Value());
        Assert.False(quorum.IsAgreed);
        quorum.Responded(B, Value());
        Assert.True(quorum.IsAgreed);
    }

    [Fact]
    public void Not_found_should_require_r_owners()
    {
        var quorum = Read(required: 2);
        quorum.Next(Now);
        quorum.Responded(A, null);
        quorum.Failed(B);
        Assert.Equal([C], quorum.Next(Now));
        quorum.Failed(C);
        Assert.Equal([D], quorum.Next(Now));
        quorum.Responded(D, null);
        Assert.Equal([E], quorum.Next(Now));
        quorum.Responded(E, null);
        Assert.Equal(1, quorum.Weakest.Count);
        Assert.False(quorum.IsEnough(Now));
        Assert.True(quorum.IsExhausted);
    }

    [Fact]
    public void Tombstone_at_a_fallback_should_be_inconclusive_and_query_all_other_nodes()
    {
        var quorum = Read(required: 2);
        quorum.Next(Now);
        quorum.Responded(A, null);
        quorum.Failed(B);
        quorum.Next(Now);
        quorum.Failed(C);
        quorum.Next(Now);
        quorum.Responded(D, Tombstone());
        Assert.Equal(2, quorum.Weakest.Count);
        Assert.False(quorum.IsEnough(Now));
        Assert.Equal([E], quorum.Next(Now));
        quorum.Failed(E);
        Assert.True(quorum.IsExhausted);
    }

    [Fact]
    public void Copy_of_a_fallback_should_count_and_be_sloppy()
    {
        var quorum = Read(required: 1, owners: [A]);
        quorum.Next(Now);
        quorum.Failed(A);
        Assert.Equal([D], quorum.Next(Now));
        quorum.Responded(D, Value());
        Assert.True(quorum.IsEnough(Now));
        Assert.True(quorum.IsSloppy);
        Assert.Empty(quorum.StaleOwners());
    }

    [Fact]
    public void Floor_should_query_every_node_until_reached_or_exhausted()
    {
        var floor = VersionVector.Of(new VectorEntry(new VersionActor(B, 1), 1));
        var quorum = NewRead().Reset([.. Owners], Requires(1), floor);
        Assert.Equal([A], quorum.Next(Now));
        quorum.Responded(A, null);
        Assert.Equal([B, C, D, E], quorum.Next(Now));
        quorum.Responded(C, null);
        quorum.Responded(D, null);
        Assert.False(quorum.IsEnough(Now));
        quorum.Responded(B, Value());
        Assert.True(quorum.IsEnough(Now));
    }

    /// <summary>All owners have a later purge number. Only the other nodes can tell whether the missing version was purged.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Strict_read_should_not_treat_a_version_at_a_fallback_as_purged(bool isHeld)
    {
        var floor = VersionVector.Of(new VectorEntry(new VersionActor(B, 1), 1));
        var quorum = NewRead().Reset([.. Owners], Requires(1), floor, isStrict: true);
        Assert.Equal([A], quorum.Next(Now));
        quorum.Responded(A, null, purgeNumber: 2);
        Assert.Equal([B, C], quorum.Next(Now));
        quorum.Responded(B, null, purgeNumber: 2);
        Assert.Empty(quorum.Next(Now));
        quorum.Responded(C, null, purgeNumber: 2);
        Assert.False(quorum.IsPurgedSince(1));

        Assert.Equal([D, E], quorum.Next(Now));
        quorum.Responded(D, isHeld ? Value() : null);
        quorum.Responded(E, null);
        Assert.False(quorum.IsEnough(Now));
        Assert.Equal(!isHeld, quorum.IsPurgedSince(1));
        Assert.False(quorum.IsSloppy);
    }

    [Fact]
    public void Unsolicited_response_should_not_count()
    {
        var quorum = Read(required: 1);
        quorum.Responded(A, Value());
        Assert.Equal(0, quorum.Weakest.Count);
    }

    private static RingMember[] Fallbacks { get; } =
        [.. new[] { D, E }.Select(id => new RingMember($"{id}", id, "host", 1, "dc1", "r1", 1, RingMemberState.Member))];

    private static WriteTally Write(int required) => new WriteTally().Reset(Owners, Requires(required));

    private static ReadTally NewRead() => new(() => Fallbacks.Select(member => (member.ReplicaId, "")));

    private static ReadTally Read(int required, ImmutableArray<ReplicaId>? owners = null) =>
        NewRead().Reset([.. owners ?? Owners], Requires(required, owners), VersionVector.Empty);

    private static QuorumRequirement Requires(int required, ImmutableArray<ReplicaId>? owners = null) =>
        new(Consistency.Of(required), [new QuorumGroup("", owners ?? Owners, required)]);

    private static Record Value() => Written(isTombstone: false);

    private static Record Tombstone() => Written(isTombstone: true);

    private static Record Written(bool isTombstone) => Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(B, 1), 1),
        WriteId = new WriteId(Guid.Empty, 1),
        Timestamp = HybridTimestamp.Of(1),
        IsTombstone = isTombstone,
        Value = isTombstone ? ReadOnlyMemory<byte>.Empty : Encoding.UTF8.GetBytes("v"),
    });
}
