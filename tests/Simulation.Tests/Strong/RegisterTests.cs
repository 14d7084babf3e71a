using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>How writes change a register, and which of them take effect.</summary>
public sealed class RegisterTests
{
    private const long Now = 1_000_000;
    private static readonly Guid Anna = new(1, 0, 0, new byte[8]);
    private static readonly Guid Ben = new(2, 0, 0, new byte[8]);
    private static readonly Register Empty = new();

    [Fact]
    public void Stale_writer_should_not_be_told_to_exceed_a_stamp_that_is_a_year_ahead()
    {
        var now = DateTimeOffset.UnixEpoch.AddYears(56).ToUnixTimeMilliseconds();
        var floor = HybridTimestamp.Of(now + TimeSpan.MillisecondsPerHour).Value;
        var wrongClock = new WriteId(Guid.Empty, HybridTimestamp.Of(now + (365 * TimeSpan.MillisecondsPerDay)).Value);
        var register = new Register { ForgottenUpTo = floor }.Remembering(wrongClock, new RegisterResponse(IsMade: true, 1), now);

        Assert.Equal(floor, register.StampToExceed(now));
    }

    [Fact]
    public void Every_change_should_raise_the_revision()
    {
        var (first, written) = Empty.Apply(Put("a", Anna, 1), isRepeated: false, Now);
        var (second, deleted) = first.Apply(Delete(Anna, 2), isRepeated: false, Now);
        Assert.Equal([new RegisterResponse(true, 1), new RegisterResponse(true, 2)], [written!.Value, deleted!.Value]);
        Assert.Equal(("a", "0000000000000001", "1"), (Text(first), first.ETag, first.Version));
        Assert.Equal((true, "", ""), (second.IsDeleted, second.ETag, second.Version));
    }

    [Fact]
    public void Retried_write_should_get_the_same_result_and_change_nothing()
    {
        var (made, answer) = Empty.Apply(Put("a", Anna, 5), isRepeated: false, Now);
        var (later, _) = made.Apply(Put("b", Ben, 6), isRepeated: false, Now);
        var (same, again) = later.Apply(Put("a", Anna, 5), isRepeated: true, Now);
        Assert.Same(later, same);
        Assert.Equal(answer, again);
    }

    [Fact]
    public void Write_older_than_its_writers_last_one_should_not_be_applied()
    {
        var (made, _) = Empty.Apply(Put("b", Anna, 6), isRepeated: false, Now);
        var (same, answer) = made.Apply(Put("a", Anna, 5), isRepeated: true, Now);
        Assert.Same(made, same);
        Assert.Null(answer);
    }

    [Fact]
    public void Write_that_may_be_forgotten_should_not_be_applied()
    {
        var register = Enumerable.Range(1, Register.RememberedLimit + 1)
            .Select(writer => Put("x", new Guid(writer, 0, 0, new byte[8]), 10ul + (ulong)writer))
            .Aggregate(Empty, (held, write) => held.Apply(write, isRepeated: false, Now).Next);
        Assert.Equal((Register.RememberedLimit, 11ul), (register.Remembered.Count, register.ForgottenUpTo));
        var (same, again) = register.Apply(Put("x", new Guid(1, 0, 0, new byte[8]), 11), isRepeated: true, Now);
        Assert.Same(register, same);
        Assert.Null(again);
        Assert.True(register.Apply(Put("y", new Guid(1, 0, 0, new byte[8]), 12), isRepeated: false, Now).Answer!.Value.IsMade);
    }

    [Theory]
    [InlineData(WriteConditionKind.None, "", true, true)]
    [InlineData(WriteConditionKind.Exists, "", false, true)]
    [InlineData(WriteConditionKind.DoesNotExist, "", true, false)]
    [InlineData(WriteConditionKind.ETagIs, "0000000000000001", false, true)]
    [InlineData(WriteConditionKind.ETagIs, "0000000000000002", false, false)]
    [InlineData(WriteConditionKind.VersionIs, "1", false, true)]
    [InlineData(WriteConditionKind.VersionIs, "2", false, false)]
    public void Condition_should_be_judged_by_the_value_and_its_revision(WriteConditionKind kind, string text, bool isMetWithout, bool isMetWith)
    {
        var held = Empty.Apply(Put("a", Anna, 1), isRepeated: false, Now).Next;
        var write = Put("b", Ben, 2) with { Condition = new WriteCondition(kind, text) };
        Assert.Equal(isMetWithout, Empty.Apply(write, isRepeated: false, Now).Answer!.Value.IsMade);
        var (next, answer) = held.Apply(write, isRepeated: false, Now);
        Assert.Equal(isMetWith ? new RegisterResponse(true, 2) : new RegisterResponse(false, 1), answer);
        Assert.Equal(isMetWith ? "b" : "a", Text(next));
    }

    /// <summary>Otherwise a delayed attempt could succeed after the client was told that the write failed.</summary>
    [Fact]
    public void Rejection_should_be_remembered_only_if_the_write_was_sent_before()
    {
        var write = Put("a", Anna, 1) with { Condition = new WriteCondition(WriteConditionKind.Exists) };
        Assert.Same(Empty, Empty.Apply(write, isRepeated: false, Now).Next);

        var (refused, answer) = Empty.Apply(write, isRepeated: true, Now);
        Assert.Equal(new RegisterResponse(false, 0), answer);
        var held = refused.Apply(Put("b", Ben, 2), isRepeated: false, Now).Next;
        Assert.Equal((held, answer), held.Apply(write, isRepeated: true, Now));
    }

    [Fact]
    public void Addition_should_count_once_and_return_the_same_sum_to_a_retry()
    {
        var (one, first) = Empty.Apply(Add(5, Anna, 1), isRepeated: false, Now);
        var (two, second) = one.Apply(Add(-7, Ben, 2), isRepeated: false, Now);
        Assert.Equal([("5", 5), ("-2", -2)], new[] { (Text(one), first!.Value.Number), (Text(two), second!.Value.Number) });
        var kept = RegisterCodec.Decode(RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(1, 7), two))).Register;
        var (same, again) = kept.Apply(Add(5, Anna, 1), isRepeated: true, Now);
        Assert.Same(kept, same);
        Assert.Equal(first, again);
    }

    [Theory]
    [InlineData("12", 1, "13", null)]
    [InlineData("-1", 1, "0", null)]
    [InlineData("9223372036854775806", 1, "9223372036854775807", null)]
    [InlineData("9223372036854775807", 1, "", UnfitValueReason.Overflow)]
    [InlineData("-9223372036854775808", -1, "", UnfitValueReason.Overflow)]
    [InlineData("-9223372036854775808", long.MinValue, "", UnfitValueReason.Overflow)]
    [InlineData("9223372036854775808", 1, "", UnfitValueReason.NoNumber)]
    [InlineData("", 1, "", UnfitValueReason.NoNumber)]
    [InlineData("1.5", 1, "", UnfitValueReason.NoNumber)]
    [InlineData("1\r\n", 1, "2", null)]
    [InlineData("\u0661", 1, "", UnfitValueReason.NoNumber)]
    [InlineData("1 2", 1, "", UnfitValueReason.NoNumber)]
    public void Addition_to_a_non_number_or_with_overflow_should_change_nothing(string value, long by, string sum, UnfitValueReason? unfit)
    {
        var held = Empty.Apply(Put(value, Anna, 1), isRepeated: false, Now).Next;
        var (next, answer) = held.Apply(Add(by, Ben, 2), isRepeated: false, Now);
        Assert.Equal((unfit is null, unfit), (answer!.Value.IsMade, answer.Value.Unfit));
        Assert.Equal(unfit is null ? sum : value, Text(next));
        var (refused, told) = held.Apply(Add(by, Ben, 2), isRepeated: true, Now);
        Assert.Equal(told, RegisterCodec.Decode(RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(1, 7), refused))).Register.Remembered.Last().Answer);
    }

    [Fact]
    public void Addition_should_keep_the_expiry()
    {
        var held = Empty.Apply(Put("1", Anna, 1) with { TimeToLive = TimeSpan.FromSeconds(1) }, isRepeated: false, Now).Next;
        var (next, _) = held.Apply(Add(1, Ben, 2), isRepeated: false, Now + 500);
        Assert.Equal(held.ExpiresAtUnixMilliseconds, next.ExpiresAtUnixMilliseconds);
        Assert.Equal("1", Text(next.Apply(Add(1, Ben, 3), isRepeated: false, Now + 1_000).Next));
    }

    [Fact]
    public void Addition_should_count_from_the_only_value_that_a_key_had_before_it_was_strong()
    {
        var one = Empty.Inheriting(Versions("7"));
        var (next, answer) = one.Apply(Add(1, Ben, 2), isRepeated: false, Now);
        Assert.Equal(("8", 8, (Record?)null), (Text(next), answer!.Value.Number, next.Before));
        Assert.Equal(UnfitValueReason.NoNumber, Empty.Inheriting(Versions("7", "8")).Apply(Add(1, Ben, 2), isRepeated: false, Now).Answer!.Value.Unfit);
        Assert.Equal(UnfitValueReason.NoLease, one.Apply(Acquire(Anna, 1), isRepeated: false, Now).Answer!.Value.Unfit);
    }

    [Fact]
    public void Lease_should_belong_to_one_holder_until_it_expires()
    {
        var (held, taken) = Empty.Apply(Acquire(Anna, 1), isRepeated: false, Now);
        Assert.Equal((true, 1, "Anna"), (taken!.Value.IsMade, taken.Value.Number, Text(held)));
        Assert.True(held.Apply(Acquire(Ben, 2), isRepeated: false, Now).Answer!.Value.IsHeld);
        Assert.False(held.Apply(Release(Ben, 2), isRepeated: false, Now).Answer!.Value.IsMade);
        Assert.Equal(UnfitValueReason.NoNumber, held.Apply(Add(1, Ben, 2), isRepeated: false, Now).Answer!.Value.Unfit);

        var (prolonged, again) = held.Apply(Acquire(Anna, 3), isRepeated: false, Now);
        Assert.Equal((2ul, 1), (again!.Value.Revision, again.Value.Number));
        var stored = RegisterCodec.Decode(RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(1, 7), prolonged))).Register;
        Assert.Equal(prolonged.Lease, stored.Lease);

        var (next, other) = stored.Apply(Acquire(Ben, 4), isRepeated: false, Now, isLeaseOver: true);
        Assert.Equal((true, 3), (other!.Value.IsMade, other.Value.Number));
        Assert.False(next.Apply(Acquire(Anna, 5) with { FencingToken = 1 }, isRepeated: false, Now).Answer!.Value.IsMade);
        var released = next.Apply(Release(Ben, 6), isRepeated: false, Now).Next;
        Assert.Equal((true, (RegisterLease?)null), (released.IsDeleted, released.Lease));
        Assert.False(released.Apply(Acquire(Ben, 7) with { FencingToken = 3 }, isRepeated: false, Now).Answer!.Value.IsMade);
        Assert.Equal(5, released.Apply(Acquire(Anna, 8), isRepeated: false, Now).Answer!.Value.Number);
        Assert.Null(next.Apply(Put("text", Anna, 9), isRepeated: false, Now).Next.Lease);
    }

    [Fact]
    public void Expiry_should_be_a_change()
    {
        var held = Empty.Apply(Put("a", Anna, 1) with { TimeToLive = TimeSpan.FromSeconds(1) }, isRepeated: false, Now).Next;
        Assert.Same(held, held.At(Now + 999));
        var expired = held.At(Now + 1_000);
        Assert.Equal((true, 2ul, (long?)null), (expired.IsDeleted, expired.Revision, expired.ExpiresAtUnixMilliseconds));
        var create = Put("b", Ben, 2) with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        Assert.True(held.Apply(create, isRepeated: false, Now + 1_000).Answer!.Value.IsMade);
    }

    [Fact]
    public void Purged_key_should_continue_from_the_floor()
    {
        var floor = new RegisterFloor(Round: 3, Stamp: 20, Revision: 7);
        var register = Register.After(floor);
        Assert.Null(register.Apply(Put("a", Anna, 20), isRepeated: true, Now).Answer);
        Assert.Equal(new RegisterResponse(true, 8), register.Apply(Put("a", Anna, 21), isRepeated: false, Now).Answer);
    }

    private static Put Put(string value, Guid writer, ulong stamp) => new("key", value) { WriteId = new WriteId(writer, stamp) };

    private static Add Add(long by, Guid writer, ulong stamp) => new("key", by) { WriteId = new WriteId(writer, stamp) };

    private static Acquire Acquire(Guid holder, ulong stamp) =>
        new("key", holder, TimeSpan.FromSeconds(1)) { WriteId = new WriteId(holder, stamp), Name = holder == Anna ? "Anna" : "Ben" };

    private static Release Release(Guid holder, ulong stamp) => new("key", holder) { WriteId = new WriteId(holder, stamp) };

    /// <summary>Concurrent ordinary writes.</summary>
    private static Record Versions(params string[] values) => values
        .Select((value, place) =>
        {
            var dot = new Dot(new VersionActor(new ReplicaId((ulong)place + 1), 1), 1);
            return new Record(VersionVector.Of(new VectorEntry(dot.Actor, 1)), [new Sibling { Dot = dot, WriteId = new WriteId(Ben, (ulong)place), Timestamp = default, Value = Encoding.UTF8.GetBytes(value) }]);
        })
        .Aggregate(Record.Merge);

    private static Delete Delete(Guid writer, ulong stamp) => new("key") { WriteId = new WriteId(writer, stamp) };

    private static string Text(Register register) => Encoding.UTF8.GetString(register.Value.Span);
}
