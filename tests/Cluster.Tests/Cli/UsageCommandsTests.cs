using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class UsageCommandsTests
{
    [Theory]
    [InlineData(
        "du a+b --delimiters -", "/cluster/sizes?prefix=a%2Bb&delimiters=-",
        """{"keys":1500,"bytes":4096,"sampledShare":0.25,"children":[{"prefix":"a+b\n-","keys":1200,"bytes":3072,"marginBytes":61}]}""",
        @"3.00 KB +2% +75% +1,200  a\+b\\n-\n +1.00 KB +25% +300  \(smaller children\)\n(.|\n)*sample of 25%")]
    [InlineData(
        "slowlog --of-user ann", "/cluster/slowlog?limit=20&user=ann",
        """{"requests":[{"node":"n1","milliseconds":200,"user":"ann","address":"::1","protocol":"http","operation":"put","key":"k","causes":[{"kind":"disk","node":"n3","milliseconds":150},{"kind":"queue","milliseconds":50}]}]}""",
        @"200 ms  put k\n +ann from ::1 to n1 over http\n +disk n3 150 ms, queue 50 ms\n.*disk n3 75%, queue 25%")]
    [InlineData(
        "top", "/cluster/clients",
        """{"tenants":[{"user":"ann","perSecond":{"requests":1200,"bytes":10,"errors":0.4,"inFlight":12}}],"connections":[{"id":"n1/7","protocol":"redis","address":"[::1]:5"}],"hotKeys":[{"key":"k","perSecond":56}]}""",
        @"ann +1,200 +10 B +0.4 +0 +12(.|\n)*n1/7 redis \[::1\]:5(.|\n)*Hot keys.* k 56")]
    [InlineData(
        "user limit ann --requests off --bytes 2MiB", "/cluster/users:limit?name=ann&requests=0&bytes=2097152",
        """{"mode":"enforced","users":[{"name":"ann","bytesPerSecond":2097152}]}""", "ann is limited to 2.00 MB/s on each node")]
    [InlineData("cluster disconnect n1/7", "/cluster/clients:disconnect?id=n1%2F7", """{"id":"n1/7"}""", "Closed n1/7")]
    public async Task Command_should_send_its_query_and_print_the_response(string command, string target, string response, string printed)
    {
        await using var server = await FakeServer.OpenAsync();
        var asked = "";
        server.Script = async (_, context) =>
        {
            asked = $"{context.Request.Path}{context.Request.QueryString}";
            await context.Response.WriteAsync(response);
            return true;
        };

        var run = await CliRun.Of([.. command.Split(' '), "--server", server.Address.ToString()]);

        Assert.Equal(target, asked);
        Assert.Matches(printed, run.Text);
    }
}
