namespace AkkaKv.Protocol.Tests;

/// <summary>A retry undoes no delete, expiry or later write.</summary>
public sealed class MergeableRetryTests
{
    private static readonly ReadOnlyMemory<byte> Key = MergeableReplica.Key;

    private readonly MergeableReplica _east = new(1);
    private readonly MergeableReplica _west = new(2);

    [Fact]
    public void Retry_should_not_bring_back_a_deleted_value()
    {
        var first = new UpdateCounter(Key, 5) { WriteId = _east.IdOfClient(1) };
        _east.Update(first);
        _east.Delete();
        _east.Delete();

        Assert.Null(_east.Retry(first));
        Assert.Null(_east.Json);
        Assert.True(Assert.Single(_east.Record!.Versions) is { IsTombstone: true, Value.IsEmpty: true, ContentType: "" });

        _east.Update(new UpdateCounter(Key, 1));
        Assert.Null(_east.Retry(first));
        Assert.Equal("1", _east.Json);
    }

    [Theory]
    [InlineData(true, "0")]
    [InlineData(false, "[]")]
    public void Retry_on_the_other_side_of_a_partition_should_not_outlive_a_delete(bool isCounter, string expected)
    {
        MergeableUpdate first = isCounter ? new UpdateCounter(Key, 5) : new UpdateSet(Key) { Add = ["a"] };
        first = first with { WriteId = _east.IdOfClient(1) };
        _east.Update(first);
        _east.Delete();
        _west.Retry(first);

        _east.Receive(_west.Record);

        Assert.Equal(expected, _east.Json);
    }

    [Fact]
    public void Retry_should_not_bring_back_an_expired_value()
    {
        var first = new UpdateCounter(Key, 5) { WriteId = _east.IdOfClient(1), TimeToLive = TimeSpan.FromSeconds(1) };
        _east.Update(first);
        _east.Now += 1_000;

        Assert.Null(_east.Retry(first));
        Assert.Null(_east.Json);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retry_should_have_an_unknown_outcome_after_a_purge_or_a_put(bool isPurged)
    {
        var first = new UpdateCounter(Key, 5) { WriteId = _east.IdOfClient(1) };
        _east.Update(first);
        _east.Now += isPurged ? RecentWrites.RetentionMilliseconds + 1 : 1;
        if (isPurged) _east.Record = null;
        else _east.Put("0", "");
        _east.Update(new UpdateCounter(Key, 1));

        Assert.True(Assert.IsType<RequestTimeout>(_east.Retry(first)).IsUnresolvable);
        Assert.Equal("1", _east.Json);
    }

    [Fact]
    public void Delete_should_keep_a_removal_that_waits_for_its_addition()
    {
        _west.Update(new UpdateSet(Key) { Add = ["removed", "kept"] });
        _east.Update(new UpdateSet(Key) { Add = ["deleted"], Remove = ["removed"] }, _west.Record!.Vector);
        _east.Delete();

        _east.Receive(_west.Record);

        Assert.Equal("""["kept"]""", _east.Json);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retry_that_misses_its_first_attempt_should_not_undo_a_later_put(bool removes)
    {
        var first = (removes ? new UpdateMap(Key) { Remove = ["state"] } : Field("1")) with { WriteId = _east.IdOfClient(1) };
        _east.Update(first);
        _west.Now += 10;
        _west.Update(Field("2"));
        _west.Now += 10;

        _west.Retry(first);
        Assert.Equal("""{"state":2}""", _west.Json);
        _west.Receive(_east.Record);
        Assert.Equal("""{"state":2}""", _west.Json);
    }

    [Fact]
    public void Retry_of_a_removal_should_not_remove_a_member_that_was_added_later()
    {
        var first = new UpdateSet(Key) { Remove = ["earlier", "later"], WriteId = _east.IdOfClient(1) };
        _east.Now -= 10;
        _east.Update(new UpdateSet(Key) { Add = ["earlier"] });
        _east.Now += 20;
        _east.Update(new UpdateSet(Key) { Add = ["later"] });

        _east.Retry(first);

        Assert.Equal("""["later"]""", _east.Json);
    }

    [Fact]
    public void Retry_should_replace_the_earlier_write_of_a_client_whose_clock_is_behind()
    {
        var clock = new MergeableReplica(3) { Now = _east.Now - 30_000 };
        var writer = clock.IdOfClient(1);
        _east.Update(Field("1") with { WriteId = writer.StoredForm });
        _east.Update(new UpdateMap(Key) { WriteId = (writer with { Number = writer.Number + 1 }).StoredForm });

        _east.Retry(Field("2") with { WriteId = (writer with { Number = writer.Number + 2 }).StoredForm });

        Assert.Equal("""{"state":2}""", _east.Json);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void Retried_puts_of_a_large_field_should_not_pile_up(bool hasTime, int copies)
    {
        var json = "";
        for (var i = 1; i <= 20; i++)
        {
            _east.Now++;
            json = $"\"{new string('x', 1_000)}{i}\"";
            _east.Retry(Field(json) with { WriteId = hasTime ? _east.IdOfClient(i) : new WriteId(Guid.AllBitsSet, (ulong)i) });
        }

        Assert.Equal($$"""{"state":{{json}}}""", _east.Json);
        Assert.Equal(copies, _east.State.Elements.Length);
    }

    private static UpdateMap Field(string json) => new(Key) { Put = [new MapField("state", json)] };
}
