namespace AkkaKv.Cli.Tests;

public sealed class ServerAddressTests
{
    [Theory]
    [InlineData("127.0.0.1:8081", "http://127.0.0.1:8081/")]
    [InlineData("https://kv.example/", "https://kv.example/")]
    [InlineData("localhost:8301/", "http://localhost:8301/")]
    [InlineData("[::1]:8301", "http://[::1]:8301/")]
    [InlineData("8301", "http://127.0.0.1:8301/")]
    [InlineData(":8301", "http://127.0.0.1:8301/")]
    [InlineData("8301/", "http://127.0.0.1:8301/")]
    [InlineData("10.0.0.1/store", "http://10.0.0.1/store/")]
    [InlineData("https://ann:example@kv.example/a/b/", "https://ann:example@kv.example/a/b/")]
    public void Address_should_be_read_as_people_type_it(string typed, string address) =>
        Assert.Equal(address, ServerAddress.Parse(typed).ToString());

    /// <summary>.NET would parse some of these as the addresses of other machines.</summary>
    [Theory]
    [InlineData("ftp://host")]
    [InlineData("http://host/path?query")]
    [InlineData("http://")]
    [InlineData("http://8301")]
    [InlineData("8301:8301")]
    [InlineData("83011")]
    [InlineData("0")]
    [InlineData("10.0.1:8301")]
    [InlineData("010.0.0.1:8301")]
    [InlineData("0x7f000001:8301")]
    [InlineData("::1:8301")]
    [InlineData("localhost:")]
    public void Ambiguous_or_malformed_address_should_be_rejected(string typed) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => ServerAddress.Parse(typed)).ExitCode);
}
