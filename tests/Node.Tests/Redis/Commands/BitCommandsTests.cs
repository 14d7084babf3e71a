namespace AkkaKv.Node.Tests;

public sealed class BitCommandsTests
{
    private readonly MemoryKeyspace _keys = new();

    [Fact]
    public void Bits_should_be_counted_from_the_most_significant_one() => _keys.Check("""
        SETBIT k 9 1 => 0
        GET k => "\x00@"
        GETBIT k 4294967295 => 0
        GETBIT k 4294967296 => -ERR bit offset is not an integer or out of range
        SETBIT k 0 2 => -ERR bit is not an integer or out of range
        SET k "\xff\xff\xff\xff\xff\xff\xff\xff\xf0\x01" => OK
        BITCOUNT k => 69
        BITCOUNT k -2 -1 => 5
        BITCOUNT k 3 66 BIT => 64
        BITCOUNT k 0 => -ERR syntax error
        """);

    [Fact]
    public void Search_for_a_zero_should_pass_the_end_only_without_an_explicit_one() => _keys.Check("""
        BITPOS k 0 => 0
        BITPOS k 1 => -1
        SET k "\xff\xff" => OK
        BITPOS k 0 => 16
        BITPOS k 0 1 => 16
        BITPOS k 0 2 => -1
        BITPOS k 0 0 -1 => -1
        BITPOS k 1 3 -1 BIT => 3
        SET k "" => OK
        BITPOS k 0 => -1
        """);

    [Fact]
    public void Fields_should_wrap_saturate_or_fail() => _keys.Check("""
        BITFIELD k SET u8 #1 255 INCRBY u8 8 2 GET i4 12 => [0, 1, 1]
        BITFIELD k OVERFLOW SAT INCRBY i8 0 1000 INCRBY i8 0 -1000 SET u8 0 -1 GET u8 0 => [127, -128, 128, 255]
        BITFIELD k OVERFLOW FAIL INCRBY u8 0 1 INCRBY u8 0 -1 SET u1 31 2 => [nil, 254, nil]
        GET k => "\xfe\x01\x00\x00"
        BITFIELD w SET i64 3 9223372036854775807 INCRBY i64 3 1 => [0, -9223372036854775808]
        BITFIELD w OVERFLOW SAT INCRBY i64 3 -1 INCRBY u63 4 9223372036854775807 => [-9223372036854775808, 9223372036854775807]
        BITFIELD_RO w SET u8 0 1 => -ERR BITFIELD_RO only supports the GET subcommand
        BITFIELD missing GET u8 0 => [0]
        TYPE missing => none
        """);
}
