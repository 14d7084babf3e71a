namespace AkkaKv.Protocol.Tests;

/// <summary>A value expires only if no replica has extended its TTL in time.</summary>
public sealed class MergeableExpiryTests
{
    private static readonly ReadOnlyMemory<byte> Key = MergeableReplica.Key;
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private readonly MergeableReplica _busy = new(1) { IsSettled = false };
    private readonly MergeableReplica _quiet = new(2) { IsSettled = false };

    [Fact]
    public void Copy_that_has_expired_should_not_erase_a_value_that_was_kept_alive()
    {
        Share(Members(add: ["apple"]));
        _quiet.Update(Members(add: ["plum"]));
        KeepAlive(Members(add: ["pear"]), seconds: 30);
        _quiet.Record = _quiet.Record!.WithoutValuesExpiredBy(_quiet.Now);
        Assert.Null(_quiet.Json);

        Assert.Equal("""["apple","pear","plum"]""", Heal());
    }

    [Fact]
    public void Update_of_an_expired_copy_should_keep_its_additions_and_removals()
    {
        Share(Members(add: ["apple", "fig", "kiwi"]));
        _quiet.Update(Members(add: ["plum"], remove: ["fig"]));
        KeepAlive(Members(add: ["pear"]), seconds: 30);
        _quiet.Update(Members(add: ["lime"], remove: ["kiwi"]));
        Assert.Equal("""["lime"]""", _quiet.Json);

        Assert.Equal("""["apple","lime","pear","plum"]""", Heal());
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 3)]
    [InlineData(false, Generation.Limit)]
    public void Counter_should_count_every_generation_that_another_replica_has_outlived(bool startsPlain, int generations)
    {
        Share(Add(1_000));
        if (startsPlain) ReplaceWithPlainValue("1000");
        for (var i = 0; i < generations; i++)
        {
            KeepAlive(Add(0), seconds: 15);
            _quiet.Update(Add(1));
            Assert.Equal("1", _quiet.Json);
        }

        Assert.Equal($"{1_000 + generations}", Heal());
    }

    [Fact]
    public void Eviction_should_keep_the_generation_that_other_replicas_hold()
    {
        Share(Members(add: ["apple"]));
        for (var i = 0; i < 2 * Generation.Limit; i++)
        {
            KeepAlive(Members(), seconds: 15);
            _quiet.Update(Members());
        }

        Assert.Equal(Generation.Limit, _quiet.State.Expired.Length);
        Assert.Equal("""["apple"]""", Heal());
    }

    [Fact]
    public void Value_that_has_expired_everywhere_should_stay_expired()
    {
        Share(Add(1_000));
        _quiet.Update(Add(100));
        _quiet.Now = _busy.Now += 10_000;
        _busy.Update(Add(1));

        Assert.Equal("1", Heal());
    }

    [Fact]
    public void Extension_should_count_although_it_arrives_after_a_merge()
    {
        Share(Add(1_000));
        var third = new MergeableReplica(3) { Record = _quiet.Record };
        third.Update(Add(100));
        KeepAlive(Add(0), seconds: 15);
        _quiet.Update(Add(10));
        _quiet.Receive(third.Record);
        _quiet.Update(Add(1));
        Assert.Equal("11", _quiet.Json);

        Assert.Equal("1111", Heal());
    }

    [Fact]
    public void Delete_should_remove_expired_generations_too()
    {
        Share(Add(1_000));
        KeepAlive(Add(1), seconds: 15);
        _quiet.Update(Add(100));
        _quiet.Delete();

        Assert.Equal("3", Heal());
    }

    [Fact]
    public void Removal_should_not_create_an_expired_value_again()
    {
        Share(Members(add: ["apple", "fig"]));
        KeepAlive(Members(), seconds: 15);
        _quiet.Update(Members(remove: ["fig"]));
        Assert.Null(_quiet.Json);

        Assert.Equal("""["apple"]""", Heal());
    }

    [Fact]
    public void Expired_generations_should_be_dropped_while_all_members_are_in_contact()
    {
        _busy.IsSettled = true;
        for (var i = 0; i < 10; i++)
        {
            _busy.Update(Add(1));
            _busy.Now += 61_000;
        }

        Assert.Equal(2, _busy.State.Expired.Length);
    }

    [Fact]
    public void State_should_keep_the_previous_format_until_the_upgrade_is_finalized()
    {
        _busy.KeepsHistory = false;
        _busy.Update(Members(remove: ["apple"]));
        _busy.Now += 10_000;
        _busy.Update(Members(add: ["pear"]));

        Assert.Equal([StateCodec.Marker, 1], _busy.Record!.Siblings[0].Value[..2].ToArray());
        Assert.Equal("""["pear"]""", _busy.Json);
    }

    private static UpdateCounter Add(long amount) => new(Key, amount) { TimeToLive = TimeToLive, KeepsExpiry = false };

    private static UpdateSet Members(string[]? add = null, string[]? remove = null) =>
        new(Key) { Add = [.. add ?? []], Remove = [.. remove ?? []], TimeToLive = TimeToLive };

    private void Share(MergeableUpdate update)
    {
        _busy.Update(update);
        _quiet.Receive(_busy.Record);
    }

    private void ReplaceWithPlainValue(string value)
    {
        var plain = _busy.Record!.Siblings[0] with { Value = UnicodeText.ToUtf8(value), ContentType = "" };
        _quiet.Record = _busy.Record = new Record(_busy.Record.Vector, [plain]);
    }

    /// <summary>Lets time pass, during which one side repeats an update every five seconds.</summary>
    private void KeepAlive(MergeableUpdate update, int seconds)
    {
        for (var passed = 0; passed < seconds; passed += 5)
        {
            _quiet.Now = _busy.Now += 5_000;
            _busy.Update(update);
        }
    }

    /// <summary>Returns the merged value, which must not change when an update stores it.</summary>
    private string? Heal()
    {
        _busy.Receive(_quiet.Record);
        var merged = _busy.Json;
        _busy.Update(_busy.State.Type == MergeableType.Counter ? Add(0) : Members());
        Assert.Equal(merged, _busy.Json);
        return merged;
    }
}
