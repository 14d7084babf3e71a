namespace AkkaKv.Node.Tests;

/// <summary>The behavior that <see cref="CollectionComparisonTests"/> cannot compare.</summary>
public sealed class CollectionCommandsTests
{
    private readonly MemoryKeyspace _keys = new() { Pages = new(SmallPageCluster.PageBytes) };

    [Fact]
    public void Range_of_members_should_work_if_their_scores_have_the_same_order() => _keys.Check("""
        ZADD z 1 a 2 b 3 c 4 d => 4
        ZRANGE z [b (d BYLEX => ["b", "c"]
        """);

    [Fact]
    public void Generated_ids_should_increase_although_the_clock_goes_back()
    {
        _keys.Check("XADD s * f v => \"1800000000000-0\"");
        _keys.Now -= 1_000;
        _keys.Check("XADD s * f v => \"1800000000000-1\"");
    }

    [Fact]
    public void Approximate_trim_should_remove_hundreds_and_never_too_many()
    {
        for (var i = 0; i < 350; i++) _keys.Run("XADD s * f v");

        _keys.Check("""
            XTRIM s MAXLEN ~ 251 => 0
            XTRIM s MAXLEN ~ 10 LIMIT 150 => 100
            XTRIM s MAXLEN ~ 10 => 200
            """);
    }

    [Fact]
    public void Random_pops_should_return_each_member_once()
    {
        var members = Enumerable.Range(10, 50).Select(number => $"m{number}").ToList();
        _keys.Run($"SADD s {string.Join(' ', members)}");

        var popped = Enumerable.Range(0, 8).SelectMany(_ => _keys.Run("SPOP s 7").Items.ToArray()).ToList();

        Assert.Equal(members, popped.Select(member => ReplyText.Escape(member.Bytes)).Order());
        Assert.False(_keys["s"].Exists);
    }
}
