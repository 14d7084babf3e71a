namespace AkkaKv.Node.Tests;

public sealed class StringCommandsTests
{
    private readonly MemoryKeyspace _keys = new();

    [Fact]
    public void Set_should_apply_its_conditions_and_return_the_old_value() => _keys.Check("""
        SET k 1 XX => nil
        SET k 1 XX GET => nil
        SET k 1 NX GET => nil
        SET k 2 NX GET => "1"
        SET k 3 IFEQ 2 => nil
        SET k 3 IFEQ 1 GET => "1"
        SET k 4 IFNE 3 GET => "3"
        SET k 4 IFNE 2 => OK
        GETDEL k => "4"
        SET k 5 IFEQ "" => nil
        SET k 5 IFNE "" => OK
        SET k 6 NX IFEQ 5 => -ERR syntax error
        SET k 6 IFEQ 5 IFNE 4 => -ERR syntax error
        SET k 6 IFEQ => -ERR syntax error
        GET k => "5"
        """);

    [Fact]
    public void Digest_should_be_XXH3_and_guard_writes() => _keys.Check("""
        DIGEST k => nil
        SET k v IFDEQ 2d06800538d394c2 => nil
        SET k "" IFDNE 2d06800538d394c2 => OK
        DIGEST k => "2d06800538d394c2"
        SET k v IFDNE 2d06800538d394c2 => nil
        SET k v IFDEQ 2d06 => -ERR must be exactly 16 hexadecimal characters
        SET k "Hello world" IFDEQ 2D06800538D394C2 => OK
        DIGEST k => "b6acb9d84a38ff74"
        DELEX k IFDNE b6acb9d84a38ff74 => 0
        DELEX k IFDEQ b6acb9d84a38ff74 => 1
        """);

    [Fact]
    public void Conditional_delete_should_release_only_a_matching_value() => _keys.Check("""
        DELEX k IFNE a => 0
        SET k a => OK
        DELEX k IFEQ b => 0
        DELEX k IFNE a => 0
        DELIFEQ k b => 0
        DELEX k IFEQ => -ERR wrong number of arguments for 'delex' command
        DELEX k IF a => -ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE
        DELEX k IFEQ a => 1
        DELIFEQ k "" => 0
        HSET k a 1 => 1
        DELEX k IFNE a => -ERR Key should be of string type if conditions are specified
        DELEX k => 1
        TYPE k => none
        """);

    [Fact]
    public void Set_should_replace_a_hash_unless_it_must_read_it() => _keys.Check("""
        HSET k a 1 => 1
        SET k v GET => -WRONGTYPE...
        SET k v IFNE x => -WRONGTYPE...
        GETSET k v => -WRONGTYPE...
        DIGEST k => -WRONGTYPE...
        SETNX k v => 0
        SET k v XX => OK
        TYPE k => string
        """);

    [Fact]
    public void Ranges_should_be_padded_and_clamped() => _keys.Check("""
        SETRANGE k 5 "" => 0
        TYPE k => none
        SETRANGE k 2 ab => 4
        APPEND k c => 5
        GETRANGE k 0 -1 => "\x00\x00abc"
        GETRANGE k -2 9223372036854775807 => "bc"
        GETRANGE k -9223372036854775808 -100 => "\x00"
        GETRANGE k -100 -101 => ""
        SUBSTR k 5 9 => ""
        SETRANGE k -1 a => -ERR offset is out of range
        APPEND empty "" => 0
        GET empty => ""
        """);

    [Theory]
    [InlineData("SET k 1", "")]
    [InlineData("SET k 1 KEEPTTL", "")]
    [InlineData("GETSET k 1", "")]
    [InlineData("APPEND k 1", "text/plain")]
    [InlineData("SETRANGE k 0 1", "text/plain")]
    [InlineData("SETBIT k 7 1", "text/plain")]
    [InlineData("BITFIELD k INCRBY u8 0 1", "text/plain")]
    [InlineData("INCR k", "text/plain")]
    [InlineData("INCRBYFLOAT k 1", "text/plain")]
    [InlineData("EXPIRE k 10", "text/plain")]
    [InlineData("GETEX k EX 10", "text/plain")]
    public void Only_replacing_a_value_should_clear_its_content_type(string command, string expected)
    {
        _keys.Put("k", "0", "text/plain");

        _keys.Run(command);

        Assert.Equal((true, expected), (_keys.HasWritten, _keys["k"].ContentType));
    }

    [Theory]
    [InlineData("SET k 1 NX")]
    [InlineData("GETEX k")]
    [InlineData("GETEX k PERSIST")]
    [InlineData("PERSIST k")]
    [InlineData("SETBIT k 0 0")]
    [InlineData("BITFIELD k INCRBY u8 0 0")]
    [InlineData("SETRANGE k 9 ''")]
    [InlineData("HDEL h b")]
    [InlineData("HGETDEL h FIELDS 1 b")]
    [InlineData("HSETNX h a 2")]
    public void Command_without_an_effect_should_not_write(string command)
    {
        _keys.Check("SET k 0 => OK\nHSET h a 1 => 1");

        Assert.False(_keys.Run(command).IsError);
        Assert.False(_keys.HasWritten);
    }

    [Fact]
    public void Value_should_grow_to_the_limit_and_no_further() => new MemoryKeyspace(valueBytesLimit: 10).Check("""
        SET k 12345678901 => -ERR string exceeds maximum allowed size (10 bytes, set by akkakv.limits.value-bytes)
        SETNX k 12345678901 => -ERR string exceeds...
        SET k 9999999999 => OK
        INCR k => -ERR string exceeds...
        INCRBYFLOAT k 0.5 => -ERR string exceeds...
        APPEND k x => -ERR string exceeds...
        SETRANGE k 9 x => 10
        SETRANGE k 9 xy => -ERR string exceeds...
        SETRANGE k 9223372036854775807 xy => -ERR string exceeds...
        SETBIT k 79 1 => 0
        SETBIT k 80 1 => -ERR string exceeds...
        SETBIT k 4294967295 1 => -ERR string exceeds...
        BITFIELD k SET u8 72 0 => [121]
        BITFIELD k SET u8 0 0 SET u8 73 0 => -ERR string exceeds...
        BITFIELD k GET i64 4294967295 => [0]
        HSET h a 12 => 1
        HSET h a 123 => -ERR hash exceeds maximum allowed size (10 bytes...
        HGET h a => "12"
        """);
}
