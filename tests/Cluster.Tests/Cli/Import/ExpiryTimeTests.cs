using System.Globalization;

namespace AkkaKv.Cli.Tests;

public sealed class ExpiryTimeTests
{
    [Theory]
    [InlineData("\"2026-12-18T19:29:04Z\"", "2026-12-18T19:29:04Z")]
    [InlineData("\"2026-12-18t19:29:04.5+05:30\"", "2026-12-18T13:59:04.5Z")]
    [InlineData("\"2026-12-18 19:29:04+0100\"", "2026-12-18T18:29:04Z")]
    [InlineData("\"2026-12-18 19:29:04-03\"", "2026-12-18T22:29:04Z")]
    [InlineData("\"2026-12-18 19:29 UTC\"", "2026-12-18T19:29:00Z")]
    [InlineData("1797622144.25", "2026-12-18T19:29:04.25Z")]
    [InlineData("1797622144", "2026-12-18T19:29:04Z")]
    [InlineData("\"1797622144000\"", "2026-12-18T19:29:04Z")]
    [InlineData("\"9999-12-31T23:59:59Z\"", null)]
    [InlineData("null", null)]
    [InlineData("\"\"", null)]
    public async Task Import_should_accept_common_time_formats(string written, string? meant)
    {
        var record = (await ReadSource.OfAsync($$"""{"key":"k","value":"v","expiresAt":{{written}}}""")).Records.Single().Record!;

        Assert.Equal((meant is null ? null : DateTimeOffset.Parse(meant, CultureInfo.InvariantCulture), null), (record.Row.Versions[0].ExpiresAt, record.Remark));
    }

    [Theory]
    [InlineData("2026-12-18T19:29:04", "2026-12-18T19:29:04Z")]
    [InlineData("2026-12-18", "2026-12-18T00:00:00Z")]
    public async Task Import_should_say_that_a_time_without_a_zone_is_taken_as_utc(string written, string meant)
    {
        var record = (await ReadSource.OfAsync($$"""{"key":"k","value":"v","expiresAt":"{{written}}"}""")).Records.Single().Record!;

        Assert.Equal((DateTimeOffset.Parse(meant, CultureInfo.InvariantCulture), ExpiryTime.NoZone), (record.Row.Versions[0].ExpiresAt, record.Remark));
    }

    [Theory]
    [InlineData("\"expiresAt\":\"01/02/2026\"", "\"expiresAt\" is not a Unix time or a timestamp such as")]
    [InlineData("\"expiresAt\":\"2026-13-01T00:00:00Z\"", "\"expiresAt\" is not a Unix time or a timestamp such as")]
    [InlineData("\"expiresAt\":\"soon\"", "\"expiresAt\" is not a Unix time or a timestamp such as")]
    [InlineData("\"expiresAt\":true", "\"expiresAt\" is not a Unix time or a timestamp such as")]
    [InlineData("\"ttl\":0", "\"ttl\" is not a number of seconds greater than 0")]
    [InlineData("\"ttl\":\"60s\"", "\"ttl\" is not a number of seconds greater than 0")]
    public async Task Import_should_reject_an_ambiguous_time(string field, string reason)
    {
        var read = await ReadSource.OfAsync($$"""{"key":"k","value":"v",{{field}}}""");

        Assert.StartsWith(reason, read.Records.Single().Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("59.9", 59_900d)]
    [InlineData("\"60\"", 60_000d)]
    [InlineData("-1", null)]
    [InlineData("99999999999", null)]
    public async Task Import_should_count_a_time_to_live_from_now(string written, double? milliseconds)
    {
        var row = (await ReadSource.OfAsync($$"""{"key":"k","value":"v","ttl":{{written}}}""")).OnlyRow;

        Assert.Equal(milliseconds is { } some ? ReadSource.Now.AddMilliseconds(some) : null, row.Versions[0].ExpiresAt);
    }
}
