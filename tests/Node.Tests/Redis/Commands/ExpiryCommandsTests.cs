namespace AkkaKv.Node.Tests;

public sealed class ExpiryCommandsTests
{
    private readonly MemoryKeyspace _keys = new();

    [Fact]
    public void Times_should_be_rounded_to_the_nearest_second() => _keys.Check("""
        TTL k => -2
        SET k v => OK
        PEXPIRETIME k => -1
        PEXPIRE k 1499 => 1
        TTL k => 1
        PTTL k => 1499
        PEXPIREAT k 1800000001500 => 1
        TTL k => 2
        EXPIRETIME k => 1800000002
        PEXPIRETIME k => 1800000001500
        """);

    [Fact]
    public void Conditions_should_treat_no_expiry_as_the_latest_time() => _keys.Check("""
        SET k v => OK
        EXPIRE k 100 XX => 0
        EXPIRE k 100 GT => 0
        EXPIRE k 100 LT XX => 0
        EXPIRE k 100 LT => 1
        EXPIRE k 100 LT => 0
        EXPIRE k 100 GT => 0
        EXPIRE k 200 NX => 0
        EXPIRE k 200 GT XX => 1
        EXPIRE k -1 GT => 0
        TTL k => 200
        """);

    [Fact]
    public void Time_in_the_past_should_delete_the_key() => _keys.Check("""
        SET k v => OK
        EXPIRE k 0 => 1
        TTL k => -2
        SET k v => OK
        GETEX k PXAT 1800000000000 => "v"
        TTL k => -2
        SET k v => OK
        SET k w EXAT 1 GET => "v"
        TTL k => -2
        """);

    [Fact]
    public void Only_replacing_or_deleting_a_value_should_clear_its_expiry() => _keys.Check("""
        SETEX k 100 1 => OK
        INCR k => 2
        APPEND k 0 => 2
        SETBIT k 15 1 => 0
        SET k 5 KEEPTTL => OK
        TTL k => 100
        GETSET k 6 => "5"
        TTL k => -1
        HSET h a 1 => 1
        EXPIRE h 100 => 1
        HSET h b 2 => 1
        HDEL h a => 1
        TTL h => 100
        HDEL h b => 1
        HSET h a 1 => 1
        TTL h => -1
        """);

    [Fact]
    public void Time_that_overflows_should_be_rejected() => _keys.Check("""
        SET k v EX 9223370399119966 => -ERR invalid expire time in 'set' command
        PSETEX k 0 v => -ERR invalid expire time in 'psetex' command
        SET k v => OK
        GETEX k EX 9223372036854775807 => -ERR invalid expire time in 'getex' command
        EXPIRE k -9223372036854776 => -ERR invalid expire time in 'expire' command
        EXPIREAT k 9223372036854776 => -ERR invalid expire time in 'expireat' command
        PEXPIRE k 9223372036854770000 => -ERR invalid expire time in 'pexpire' command
        TTL k => -1
        PEXPIRE k -9223372036854770000 => 1
        TTL k => -2
        """);

    [Fact]
    public void Distant_time_should_be_exact_until_the_year_9999() => _keys.Check("""
        SET k v PXAT 9999999999999 => OK
        PEXPIRETIME k => 9999999999999
        PEXPIREAT k 9223372036854775807 => 1
        PEXPIRETIME k => 253370764800000
        """);

    [Fact]
    public void Latest_time_should_be_representable_in_every_time_zone() => Assert.Equal(
        new DateTimeOffset(9999, 1, 1, 14, 0, 0, TimeSpan.FromHours(14)), DateTimeOffset.FromUnixTimeMilliseconds(Expiry.Latest));
}
