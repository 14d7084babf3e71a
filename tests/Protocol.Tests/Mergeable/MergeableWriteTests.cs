using System.Text;

namespace AkkaKv.Protocol.Tests;

public sealed class MergeableWriteTests
{
    private static readonly ReadOnlyMemory<byte> Key = MergeableReplica.Key;

    private readonly MergeableReplica _east = new(1);
    private readonly MergeableReplica _west = new(2);

    [Fact]
    public void Retry_should_count_once_however_many_additions_follow_on_both_sides()
    {
        var writers = new WriterPool(new WriteIdSource(Guid.AllBitsSet));
        var token = Token.Of(Key.Span);
        var retried = Add(1_000_000) with { WriteId = writers.Take(token) };
        _east.Update(retried);
        _west.Update(retried with { WriteId = retried.WriteId!.Value.AsRetry() });
        writers.Complete(token, retried.WriteId.Value, new Updated(default, default, "", "") { IsRetried = true });

        _east.IsSettled = _west.IsSettled = false;
        for (var i = 0; i < 3 * RecentWrites.Limit; i++)
        {
            var side = i % 2 == 0 ? _east : _west;
            var id = writers.Take(token);
            side.Now += 1_000;
            side.Update(Add(1) with { WriteId = id });
            writers.Complete(token, id, new Updated(default, default, "", ""));
        }

        _east.Receive(_west.Record);
        Assert.Equal("1003072", _east.Json);
        Assert.Equal(0, _east.Evictions + _west.Evictions);
    }

    [Fact]
    public void Canceled_duplicate_should_stay_canceled_after_its_write_ID_has_expired()
    {
        var retried = Add(1_000) with { WriteId = IdAt(_east.Now) };
        _east.Update(retried);
        _west.Update(retried with { WriteId = retried.WriteId!.Value.AsRetry() });
        var old = Record.Merge(_east.Record!, _west.Record!);
        _west.Receive(old);
        for (var i = 0; i < 20; i++)
        {
            _west.Now += 61_000;
            _west.Update(Add(1));
        }

        Assert.All(_west.State.Shares, share => Assert.Empty(share.Canceled));
        _east.Receive(old);
        _east.Update(Add(1));
        _west.Receive(_east.Record);
        Assert.Equal("1021", _west.Json);
    }

    [Fact]
    public void Retry_of_a_removed_addition_should_not_take_another_addition_with_it()
    {
        var retried = Members(add: ["a"]) with { WriteId = IdAt(_east.Now) };
        _east.Update(retried);
        _east.Update(Members(remove: ["a"]));
        _west.Update(Members(add: ["a"]));
        _west.Update(retried with { WriteId = retried.WriteId!.Value.AsRetry() });
        _east.Receive(_west.Record);
        Assert.Equal("""["a"]""", _east.Json);
    }

    [Fact]
    public void Late_first_attempt_should_not_outlive_the_delete_of_its_retry()
    {
        var first = Add(1_000) with { WriteId = IdAt(_east.Now) };
        _east.Update(first with { WriteId = first.WriteId!.Value.AsRetry() });
        _east.Delete();
        _east.Update(first);
        _west.Update(first);
        _west.Update(Add(1));
        _east.Receive(_west.Record);
        Assert.Equal("1", _east.Json);
    }

    [Fact]
    public void Retry_of_a_forgotten_write_should_have_an_unknown_outcome()
    {
        var first = Add(1) with { WriteId = IdAt(_east.Now) };
        _east.Update(first);
        for (var i = 0; i < RecentWrites.Limit; i++) _east.Update(Add(1));

        var failure = _east.Update(first with { WriteId = first.WriteId!.Value.AsRetry() });
        Assert.True(Assert.IsType<RequestTimeout>(failure).IsUnresolvable);
        Assert.Equal(("1025", 1), (_east.Json, _east.Evictions));
    }

    [Theory]
    [InlineData(true, RecentWrites.AlwaysKept + 1)]
    [InlineData(false, 30)]
    public void Write_IDs_should_expire_only_while_all_members_are_in_contact(bool isSettled, int expected)
    {
        _east.IsSettled = isSettled;
        for (var i = 0; i < 30; i++)
        {
            _east.Now += TimeSpan.MillisecondsPerHour;
            _east.Update(Add(1));
        }

        Assert.Equal(expected, _east.State.Writes.Entries.Length);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    public void Delete_should_remove_only_the_additions_from_before_an_outage(int distinctAmounts)
    {
        for (var i = 0; i < 500; i++) _east.Update(Add(1 + (i % distinctAmounts)));
        _west.Receive(_east.Record);
        _west.Delete();

        var concurrent = 0;
        for (var i = 0; i < 500; i++)
        {
            _east.IsSettled = i < 30;
            _east.Update(Add(1 + (i % distinctAmounts)));
            concurrent += 1 + (i % distinctAmounts);
        }

        _east.Receive(_west.Record);
        Assert.Equal($"{concurrent}", _east.Json);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void State_should_not_grow_with_removed_elements_or_pruned_actors(bool isCounter)
    {
        var largest = 0;
        _east.Update(isCounter ? Add(0) : Members(add: ["kept"]));
        for (var i = 0; i < 300; i++)
        {
            _east.Actor = new VersionActor(new ReplicaId((ulong)i + 10), 1);
            _east.Now += 61_000;
            _east.Update(isCounter ? Add(1) : Members(add: [$"m{i}"], remove: [$"m{i - 1}"]));
            _east.Record = _east.Record!.Without(_east.Record.Vector.Entries.Select(entry => entry.Actor));
            largest = Math.Max(largest, _east.StateBytes);
        }

        Assert.Equal(isCounter ? "300" : """["kept","m299"]""", _east.Json);
        Assert.InRange(largest, 1, 512);
    }

    [Fact]
    public void Update_should_extend_the_life_of_concurrent_siblings()
    {
        _east.Update(Members(add: ["old"]) with { TimeToLive = TimeSpan.FromSeconds(10) });
        _west.Receive(_east.Record);
        _east.Update(Members(add: ["east"]));
        _west.Update(Members(add: ["west"]) with { TimeToLive = TimeSpan.FromHours(10) });
        _east.Receive(_west.Record);

        _east.Now += TimeSpan.MillisecondsPerHour;
        _east.Record = _east.Record!.WithoutValuesExpiredBy(_east.Now);
        Assert.Equal("""["east","old","west"]""", _east.Json);
    }

    [Theory]
    [InlineData(5_000, null)]
    [InlineData(15_000, "1")]
    public void Update_that_has_not_seen_an_expiry_should_share_it_unless_it_came_later(int delayMilliseconds, string? expected)
    {
        _east.Update(Add(100) with { TimeToLive = TimeSpan.FromSeconds(10) });
        _west.Now += delayMilliseconds;
        _west.Update(Add(1));
        _east.Receive(_west.Record);
        _east.Now += 20_000;
        Assert.Equal(expected, _east.Json);
    }

    [Fact]
    public void Expired_counter_should_start_from_zero()
    {
        _east.Update(Add(100) with { TimeToLive = TimeSpan.FromSeconds(10) });
        _east.Now += 10_000;
        _east.Update(Add(1));
        Assert.Equal(("1", null), (_east.Json, _east.Record!.Versions[0].ExpiresAtUnixMilliseconds));
    }

    [Theory]
    [InlineData("5.5", "")]
    [InlineData("five", MergeableContentTypes.Counter)]
    [InlineData("[]", MergeableContentTypes.Set)]
    public void Update_of_another_type_should_change_nothing(string value, string contentType)
    {
        _east.Put(value, contentType);
        Assert.Equal(UnfitValueReason.WrongType, Assert.IsType<UnfitValue>(_east.Update(Add(1))).Reason);
        Assert.Equal(value, _east.Json);
    }

    [Fact]
    public void Plain_integer_should_count_once_and_merge_with_a_concurrent_reset()
    {
        _east.Put("100\n", "application/json");
        _west.Receive(_east.Record);
        _east.Update(Add(1));
        _west.Update(Add(2));
        _east.Receive(_west.Record);
        Assert.Equal("103", _east.Json);

        _east.Put("10", "");
        _west.Update(Add(4));
        _east.Receive(_west.Record);
        Assert.Equal("14", _east.Json);
        Assert.Null(_east.Update(Add(1)));
        Assert.Equal("15", _east.Json);
    }

    [Theory]
    [InlineData("5", "6")]
    [InlineData("7", null)]
    public void Addition_should_not_choose_between_concurrent_integers(string other, string? expected)
    {
        _east.Put("5", "");
        _west.Put(other, "");
        _east.Receive(_west.Record);
        Assert.Equal(expected, _east.Update(Add(1)) is UnfitValue ? null : _east.Json);
    }

    [Fact]
    public void Concurrent_values_of_different_types_should_stay_siblings()
    {
        _east.Update(Add(1));
        _west.Update(Members(add: ["a"]));
        _east.Receive(_west.Record);
        Assert.Equal(["1", """["a"]"""], _east.Record!.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span)));
        Assert.IsType<UnfitValue>(_east.Update(Add(1)));
    }

    [Fact]
    public void Merge_should_exceed_64_bits_and_accept_only_additions_toward_the_range()
    {
        _east.Update(Add(long.MaxValue));
        Assert.Equal(new UnfitValue(UnfitValueReason.Overflow), _east.Update(Add(1)));
        _west.Update(Add(10));
        _east.Receive(_west.Record);
        Assert.NotNull(_east.Update(Add(1)));
        Assert.Null(_east.Update(Add(-1)));
        Assert.Equal("9223372036854775816", _east.Json);
    }

    [Fact]
    public void Merge_should_exceed_the_size_limit_and_accept_only_updates_that_do_not_grow()
    {
        _east.ValueBytesLimit = _west.ValueBytesLimit = 10;
        _east.Update(Members(add: ["a", "b"]));
        Assert.Equal(new ValueTooLarge(13, 10), _east.Update(Members(add: ["c"])));
        _west.Update(Members(add: ["c", "d"]));
        _east.Receive(_west.Record);
        Assert.Null(_east.Update(Members(remove: ["a"])));
        Assert.Equal("""["b","c","d"]""", _east.Json);
    }

    [Fact]
    public void Put_of_JSON_should_begin_a_value_that_updates_merge_into()
    {
        _east.Put("""{ "b": [1, 2], "a\n\"é": {"x": null}, "b": 3 }""", MergeableContentTypes.Map);
        _west.Receive(_east.Record);
        _east.Update(new UpdateMap(Key) { Remove = ["b"] });
        _west.Update(new UpdateMap(Key) { Put = [new MapField("😀", " 1.50 ")] });
        _east.Receive(_west.Record);
        Assert.Equal("""{"a\u000a\"é":{"x": null},"😀":1.50}""", _east.Json);
    }

    [Fact]
    public void ETag_should_change_with_every_sibling()
    {
        _east.Now += 1_000;
        _east.Update(Add(1));
        var before = _east.Record!.Resolve(ConflictPolicy.LastWriteWins).VersionsHash();
        _west.Update(Add(1));
        _east.Receive(_west.Record);
        var visible = _east.Record!.Resolve(ConflictPolicy.LastWriteWins);
        Assert.Equal("2", MergeableReplica.JsonOf(visible, _east.Now));
        Assert.NotEqual(before, visible.VersionsHash());
    }

    [Fact]
    public void Truncated_state_should_not_decode()
    {
        var update = new UpdateMap(Key) { Put = [new MapField("a", "1")], Remove = ["b"], TimeToLive = TimeSpan.FromSeconds(1) };
        _east.Update(update);
        _east.Now += 1_000;
        _east.Update(update, VersionVector.Of(new VectorEntry(_west.Actor, 1)));
        var state = _east.Record!.Siblings[0].Value;
        Assert.Equal(state.ToArray(), StateCodec.Encode(StateCodec.TryDecode(MergeableType.Map, state)!));
        Assert.All(Enumerable.Range(0, state.Length), length => Assert.Null(StateCodec.TryDecode(MergeableType.Map, state[..length])));
    }

    private static UpdateCounter Add(long amount) => new(Key, amount);

    private static UpdateSet Members(string[]? add = null, string[]? remove = null) =>
        new(Key) { Add = [.. add ?? []], Remove = [.. remove ?? []] };

    private static WriteId IdAt(long now) => new(Guid.AllBitsSet, HybridTimestamp.Of(now).Value);
}
