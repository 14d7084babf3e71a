namespace AkkaKv.Node.Tests;

public sealed class ScriptSettingsTests
{
    [Fact]
    public void Scripts_should_be_limited_by_default()
    {
        var settings = Read("");

        Assert.Equal(
            (2, TimeSpan.FromSeconds(2), 96L << 20, 128 << 10),
            (settings.Threads, settings.TimeLimit, settings.MemoryLimitBytes, settings.SizeLimitBytes));
    }

    [Theory]
    [InlineData("threads", "0")]
    [InlineData("time-limit", "1h")]
    [InlineData("memory-limit", "2GiB")]
    public void Limit_out_of_range_should_be_rejected(string name, string value) => Assert.Contains(
        $"akkakv.redis.scripts.{name}", Assert.ThrowsAny<Exception>(() => Read($"{name} = {value}")).Message, StringComparison.Ordinal);

    private static ScriptSettings Read(string hocon) =>
        NodeSettings.FromHocon($"akkakv {{ node {{ name = n1, data-directory = data }}\nredis {{ port = 0, scripts {{ {hocon} }} }} }}")
            .Redis!.Scripts;
}
