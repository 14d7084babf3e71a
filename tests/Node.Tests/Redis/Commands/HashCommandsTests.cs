using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class HashCommandsTests
{
    private readonly MemoryKeyspace _keys = new();

    [Fact]
    public void Fields_should_keep_their_insertion_order() => _keys.Check("""
        HSET h b 1 a 2 b 3 "\xff" "\x00" => 3
        HDEL h a a => 1
        HSETNX h a 4 => 1
        HINCRBY h b 1 => 4
        HGETALL h => {"b", "4", "\xff", "\x00", "a", "4"}
        HSCAN h 0 MATCH [ab] COUNT 1 NOVALUES => ["0", ["b", "a"]]
        HRANDFIELD h 9 WITHVALUES => [["b", "4"], ["\xff", "\x00"], ["a", "4"]]
        """);

    [Fact]
    public void Field_lists_should_work_without_field_expiry() => _keys.Check("""
        HSETEX h FXX FIELDS 1 a 1 => 0
        TYPE h => none
        HSETEX h FNX KEEPTTL FIELDS 2 a 1 b 2 => 1
        HSETEX h FIELDS 2 c 3 b 3 FNX => 0
        HSETEX h FXX FNX FIELDS 1 a 1 => -ERR Only one of FXX or FNX arguments can be specified
        HSETEX h FIELDS 2 a 1 => -ERR wrong number of arguments
        HSETEX h EX 10 FIELDS 1 a 2 => -ERR expiry of hash fields is not supported...
        HGETEX h FIELDS 1 a PX 10 => -ERR expiry of hash fields is not supported...
        HGETEX h FIELDS 0 a => -ERR invalid number of fields
        HGETEX h PERSIST FIELDS 2 a c => ["1", nil]
        HGETDEL h FIELDS 2 a => -ERR The `numfields` parameter must match the number of arguments
        HGETDEL h FIELDS 3 a a b => ["1", nil, "2"]
        TYPE h => none
        """);

    [Fact]
    public void Hash_from_another_interface_should_be_readable_and_writable()
    {
        _keys.Put("h", """{ "age":41, "admin":false }""", $"{HashValue.ContentType}; charset=utf-8");

        _keys.Check("""
            TYPE h => hash
            HGET h admin => "false"
            HINCRBY h age 1 => 42
            """);

        Assert.Equal("""{"age":"42","admin":false}""", Encoding.UTF8.GetString(_keys["h"].Value.Span));
    }

    [Fact]
    public void Hash_without_fields_should_be_empty()
    {
        _keys.Put("h", "{}", HashValue.ContentType);

        _keys.Check("HLEN h => 0\nHRANDFIELD h => nil\nHRANDFIELD h -1 => []\nHSET h a 1 => 1");
    }

    [Fact]
    public void Invalid_hash_should_be_reported_and_never_overwritten()
    {
        _keys.Put("h", """{"a":"1","tags":["x"]}""", HashValue.ContentType);
        string[] commands =
        [
            "HGETALL h", "HSCAN h 0", "HRANDFIELD h", "HSET h a 1", "HMSET h a 1", "HSETNX h b 1", "HDEL h a", "HINCRBY h a 1",
            "HINCRBYFLOAT h a 1", "HGETDEL h FIELDS 1 a", "HSETEX h FIELDS 1 a 1",
        ];

        foreach (var command in commands) _keys.Check($"{command} => -ERR the value has the content type of a hash, but field 2 is not...");
        _keys.Check("GET h => -WRONGTYPE...\nDELEX h => 1");
    }

    [Fact]
    public void Random_fields_should_be_distinct_unless_the_count_is_negative()
    {
        _keys.Check("HSET h a 1 b 2 c 3 => 3");
        string[] Pick(int count) => [.. _keys.Run($"HRANDFIELD h {count}").Items.ToArray().Select(item => ReplyText.Escape(item.Bytes))];

        var samples = Enumerable.Range(0, 200).Select(_ => Pick(2)).ToList();
        var repeated = Pick(-100_000);

        Assert.All(samples, sample => Assert.Equal(2, sample.Distinct().Count()));
        Assert.Equal(3, samples.Select(sample => string.Concat(sample.Order())).Distinct().Count());
        Assert.Equal((100_000, 3), (repeated.Length, repeated.Distinct().Count()));
        _keys.Check("HRANDFIELD h -100001 => -ERR value is out of range, the count must be at least -100000");
    }

    [Theory]
    [InlineData("HMGET h")]
    [InlineData("HGETEX h FIELDS 100")]
    public void Reply_that_repeats_a_named_field_should_be_bounded(string command)
    {
        _keys.Run(CommandArguments.Of("HSET", "h", "a", new string('x', 1_000_000)));
        string Fields(int large) => string.Concat(Enumerable.Range(0, 100).Select(index => index < large ? " a" : " b"));

        Assert.Equal(RespKind.Array, _keys.Run(command + Fields(large: 67)).Kind);
        Assert.Equal(RespKind.Error, _keys.Run(command + Fields(large: 68)).Kind);
    }

    [Fact]
    public void Reply_that_repeats_a_random_field_should_be_bounded()
    {
        _keys.Run(CommandArguments.Of("HSET", "h", new string('n', 1_000), new string('x', 1_000_000)));

        Assert.Equal(RespKind.Pairs, _keys.Run("HRANDFIELD h -60 WITHVALUES").Kind);
        Assert.Equal(RespKind.Error, _keys.Run("HRANDFIELD h -100000 WITHVALUES").Kind);
        Assert.Equal(RespKind.Error, _keys.Run("HRANDFIELD h -100000").Kind);
    }

    [Fact]
    public void Expensive_pattern_should_be_matched_only_on_a_hash_that_runs_in_time_slices()
    {
        var scan = $"HSCAN h 0 MATCH *{new string('a', 500)}b";
        _keys.Run(CommandArguments.Of("HSET", "h", new string('a', 4_000), ""));
        _keys.Check($"{scan} => -ERR the pattern takes too long...");

        _keys.Run(CommandArguments.Of("HSET", "h", "padding", new string('x', TimeSlice.LargeValueBytes)));
        _keys.Check($"{scan} => [\"0\", []]");
    }

    [Fact]
    public void Repeated_field_should_not_be_copied()
    {
        _keys.Run(CommandArguments.Of("HSET", "h", "a", new string('\0', 100_000)));

        var values = _keys.Run("HMGET h a a").Items;

        Assert.True(values[0].Bytes.Span.Overlaps(values[1].Bytes.Span));
    }

    [Fact]
    public void Large_hash_should_be_written_and_deleted_by_single_commands()
    {
        var names = Enumerable.Range(0, 80_000).Select(number => $"{number}").ToList();

        Assert.Equal(names.Count, _keys.Run(CommandArguments.Of(["HSET", "h", .. names.SelectMany(name => new[] { name, "" })])).Number);
        _keys.Check($"HSCAN h 0 MATCH *[{new string('x', 10_000)}] => -ERR the pattern takes too long...");
        Assert.Equal(names.Count, _keys.Run(CommandArguments.Of(["HDEL", "h", .. names])).Number);
        Assert.False(_keys["h"].Exists);
    }
}
