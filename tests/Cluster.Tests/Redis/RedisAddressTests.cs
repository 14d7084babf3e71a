namespace AkkaKv.Cli.Tests;

public sealed class RedisAddressTests
{
    [Theory]
    [InlineData("redis://cache", "cache:6379", false, null, null, null)]
    [InlineData("rediss://cache:6380/", "cache:6380", true, null, null, null)]
    [InlineData("valkey://[::1]:7000/12", "[::1]:7000", false, null, null, 12)]
    [InlineData("redis://app:p%40ss%3A%2F@cache/0", "cache:6379", false, "app", "p@ss:/", 0)]
    [InlineData("redis://:secret@cache", "cache:6379", false, null, "secret", null)]
    [InlineData("redis://secret@cache", "cache:6379", false, null, "secret", null)]
    public void Url_should_be_parsed(string url, string server, bool usesTls, string? user, string? password, int? database)
    {
        var address = RedisAddress.Parse(url, _ => null);

        Assert.Equal(
            (server, usesTls, user, password, database),
            (address.ToString(), address.UsesTls, address.User, address.Password, address.Database));
    }

    [Theory]
    [InlineData("redis://cache", "from-environment", "from-file")]
    [InlineData("redis://app@cache", "app", "from-file")]
    [InlineData("redis://app:from-url@cache", "app", "from-url")]
    public void Credentials_that_the_url_lacks_should_come_from_the_environment(string url, string user, string password)
    {
        using var folder = new TemporaryFolder();
        var environment = new Dictionary<string, string?>
        {
            [RedisAddress.UserVariable] = "from-environment",
            [RedisAddress.PasswordFileVariable] = folder.Write("password", "from-file\n"),
        };

        var address = RedisAddress.Parse(url, environment.GetValueOrDefault);

        Assert.Equal((user, password), (address.User, address.Password));
    }

    [Theory]
    [InlineData("cache:6379,password=hunter2")]
    [InlineData("http://:hunter2@cache")]
    [InlineData("redis://:hunter2@")]
    [InlineData("redis://:hunter2/x@cache")]
    [InlineData("redis://:12#hunter2@cache")]
    [InlineData("redis://app:12/hunter2@cache")]
    [InlineData("redis://:hunter2@cache/first")]
    [InlineData("redis://:hunter2@cache/-1")]
    [InlineData("redis://:hunter2@cache?db=3")]
    [InlineData("redis://hunter2:@cache")]
    public void Invalid_url_should_be_rejected_without_quoting_it(string url)
    {
        var exception = Assert.Throws<CliException>(() => RedisAddress.Parse(url, _ => null));

        Assert.Equal(ExitCode.Usage, exception.ExitCode);
        Assert.DoesNotContain("hunter2", exception.Message + exception.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public void Recent_keys_should_be_detected_in_bounded_memory()
    {
        var recent = new RecentKeys(capacity: 3);
        for (byte key = 0; key < 10; key++) Assert.True(recent.Add([key]));

        Assert.Equal([false, false, false, true], new byte[] { 9, 8, 7, 0 }.Select(key => recent.Add([key])));
    }
}
