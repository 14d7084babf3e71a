namespace AkkaKv.Node.Tests;

public sealed class CounterCommandsTests
{
    private readonly MemoryKeyspace _keys = new();

    [Fact]
    public void Integers_should_be_strict_and_never_overflow() => _keys.Check("""
        DECR k => -1
        INCRBY k -9223372036854775807 => -9223372036854775808
        DECR k => -ERR increment or decrement would overflow
        DECRBY k -9223372036854775808 => -ERR decrement would overflow
        INCRBY k 9223372036854775808 => -ERR value is not an integer or out of range
        SET k "1 " => OK
        INCR k => -ERR value is not an integer or out of range
        SET k "" => OK
        INCR k => -ERR value is not an integer or out of range
        """);

    [Fact]
    public void Floats_should_never_become_infinite() => _keys.Check("""
        INCRBYFLOAT k +inf => -ERR increment would produce NaN or Infinity
        INCRBYFLOAT k 1e4932 => "1000000000000000000...
        INCRBYFLOAT k 1e4932 => -ERR increment would produce NaN or Infinity
        HINCRBYFLOAT h a -Infinity => -ERR value is NaN or Infinity
        TYPE h => none
        """);

    [Theory]
    [InlineData("10.5", "0.1", "10.6")]
    [InlineData("0.1", "0.2", "0.3")]
    [InlineData("5.0e3", "2.0e2", "5200")]
    [InlineData("17179869184", "1.5", "17179869185.5")]
    [InlineData("1", "-1.1", "-0.1")]
    [InlineData("0", "1e30", "1000000000000000000024696061952")]
    [InlineData("-0", "-1e-30", "0")]
    [InlineData(".5", "0x1.8p1", "3.5")]
    [InlineData("3.", "1e-4950", "3")]
    [InlineData("18446744073709551615", "2", "18446744073709551616")]
    [InlineData("0e99999999999999999999", "1", "1")]
    public void Floats_should_have_the_digits_of_a_long_double(string value, string increment, string sum) =>
        _keys.Check($"SET k {value} => OK\nINCRBYFLOAT k {increment} => \"{sum}\"\nGET k => \"{sum}\"");

    [Fact]
    public void Invalid_floats_should_be_rejected()
    {
        string[] texts =
        [
            "", " 1", "1 ", "1\\x002", "nan", ".", "-", "1e", "1.2.3", "0x", "1,5", "1e4933", "1e-4951", "1e99999999999999999999",
            "0x1p-99999999999", new('0', 5120),
        ];
        foreach (var text in texts) _keys.Check($"INCRBYFLOAT k \"{text}\" => -ERR value is not a valid float");
    }
}
