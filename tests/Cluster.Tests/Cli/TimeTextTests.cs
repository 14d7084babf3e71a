using System.Globalization;

namespace AkkaKv.Cli.Tests;

public sealed class TimeTextTests
{
    private static readonly DateTimeOffset Meant = new(2026, 12, 29, 22, 49, 56, TimeSpan.Zero);

    [Theory]
    // AkkaKv
    [InlineData("2026-12-29 22:49:56 UTC")]
    [InlineData("2026-12-29 22:49:56Z")]
    [InlineData("000042-20261229T224956Z")]
    // ISO 8601 and RFC 9557
    [InlineData("20261229T224956Z")]
    [InlineData("20261229224956Z")]
    [InlineData("20261230T041956+0530")]
    [InlineData("20261229T174956-05")]
    [InlineData("2026-12-29t22:49:56z")]
    [InlineData("2026-12-29T17:49:56\u221205:00")]
    [InlineData("2026-W53-2T22:49:56Z")]
    [InlineData("2026-363T22:49:56Z")]
    [InlineData("2026-12-29T23:49:56+01:00[Europe/Paris]")]
    // date
    [InlineData("Tue Dec 29 22:49:56 UTC 2026\n")]
    [InlineData("Tue Dec 29 11:49:56 PM CET 2026")]
    [InlineData("Tue 29 Dec 2026 02:49:56 PM PST")]
    [InlineData("Wed Dec 30 01:49:56 +03 2026")]
    [InlineData("Wed Dec 30 12:49:56 AM EET 2026")]
    [InlineData("Tue, 29 Dec 2026 17:49:56 -0500")]
    [InlineData("@1798584596")]
    // git
    [InlineData("Tue Dec 29 23:49:56 2026 +0100")]
    [InlineData("2026-12-29 23:49:56 +0100")]
    [InlineData("1798584596 +0100")]
    // PostgreSQL
    [InlineData("2026-12-29 22:49:56+00")]
    [InlineData("Tue Dec 29 17:49:56 2026 EST")]
    [InlineData("29.12.2026 23:49:56.00 CET")]
    // Go
    [InlineData("2026-12-30 04:19:56 +0530 IST m=+0.000012345")]
    [InlineData("2026-12-30 01:49:56 +0300 +03")]
    // JavaScript
    [InlineData("Tue Dec 29 2026 23:49:56 GMT+0100 (Central European Standard Time)")]
    [InlineData("12/29/2026, 11:49:56\u202fPM GMT+1")]
    [InlineData("December 29, 2026 at 10:49:56 PM UTC")]
    [InlineData("\"2026-12-29T22:49:56.000Z\"")]
    // PowerShell and .NET
    [InlineData("12/29/2026 10:49:56 PM +00:00")]
    [InlineData("29/12/2026 23:49:56 +01:00")]
    [InlineData("Tuesday, December 29, 2026 10:49:56 PM UTC+00:00")]
    [InlineData("/Date(1798584596000)/")]
    // HTTP and access logs
    [InlineData("Tue, 29 Dec 2026 22:49:56 GMT")]
    [InlineData("Tuesday, 29-Dec-26 22:49:56 GMT")]
    [InlineData("29/Dec/2026:22:49:56 +0000")]
    // journalctl
    [InlineData("Tue 2026-12-29 23:49:56 CET")]
    [InlineData("2026-12-29T22:49:56+0000")]
    // Unix times
    [InlineData("1798584596")]
    [InlineData("1798584596000")]
    [InlineData("1798584596000000")]
    [InlineData("1798584596000000000")]
    public void Parser_should_read_what_common_tools_print(string text) => Assert.Equal(new ParsedTime(Meant), TimeText.Parse(text));

    [Theory]
    [InlineData("2026-12-29T22:49:56,123456789Z", "2026-12-29T22:49:56.1234567Z")]
    [InlineData("20261229T224956.5Z", "2026-12-29T22:49:56.5Z")]
    [InlineData("1798584596.25", "2026-12-29T22:49:56.25Z")]
    [InlineData("2026-12-29T22Z", "2026-12-29T22:00:00Z")]
    [InlineData("20261229T2249+0100", "2026-12-29T21:49:00Z")]
    [InlineData("Fri Jan  2 12:04:05 PM UTC 2026", "2026-01-02T12:04:05Z")]
    [InlineData("01.02.2026 03:04 UTC", "2026-02-01T03:04:00Z")]
    public void Parser_should_read_any_precision(string text, string meant) =>
        Assert.Equal(DateTimeOffset.Parse(meant, CultureInfo.InvariantCulture), TimeText.Parse(text).Time);

    [Theory]
    [InlineData("2026-12-29 22:49:56", "no time zone")]
    [InlineData("Tuesday, December 29, 2026 10:49:56 PM", "no time zone")]
    [InlineData("Tue Dec 29 22:49:56 2026", "no time zone")]
    [InlineData("2026-12-29", "no time of day")]
    [InlineData("22:49:56Z", "no date")]
    [InlineData("Dec 29 22:49:56", "no year")]
    [InlineData("01/02/2026 03:04:05 +00:00", "write 2026-01-02 or 2026-02-01")]
    [InlineData("01/02/26 03:04:05 UTC", "order of day, month and year is ambiguous")]
    [InlineData("Tue Dec 29 22:49:56 IST 2026", "IST is ambiguous")]
    [InlineData("2026-12-29 22:49:56 CST", "CST is ambiguous")]
    [InlineData("2026-12-29 22:49:56 XYZ", "XYZ is unknown")]
    [InlineData("Mon, 29 Dec 2026 22:49:56 GMT", "is a Tuesday, not a Monday")]
    [InlineData("2026-02-30T00:00:00Z", "does not exist")]
    [InlineData("2026-12-29T25:00:00Z", "does not exist")]
    [InlineData("2026-12-29T22:49:56+15:00", "does not exist")]
    [InlineData("2026-12-29 22:49:56 +0100 +02", "two different offsets")]
    [InlineData("20261229", "unit of the number is unknown")]
    [InlineData("yesterday", "not in a known format")]
    public void Restore_should_give_the_reason_for_rejecting_a_time(string text, string reason) =>
        Assert.Contains(reason, Assert.Throws<CliException>(() => BackupChoice.ParseTime(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void Id_and_completion_time_from_the_list_should_select_that_backup()
    {
        BackupSummary[] backups = [.. Enumerable.Range(1, 3).Select(number => new BackupSummary($"{number:D6}-20261229T224956Z")
        {
            ClusterId = Guid.Empty,
            CompletedAt = Meant.AddMilliseconds(100.5 * number),
        })];

        Assert.All(backups, backup =>
        {
            Assert.Equal(backup, BackupChoice.UpTo(backups, backup.Id)[^1]);
            Assert.Equal(backup, BackupChoice.UpTo(backups, Units.MomentRoundedUp(backup.CompletedAt))[^1]);
        });
    }
}
