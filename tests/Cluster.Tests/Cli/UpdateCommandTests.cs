using System.Text;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class UpdateCommandTests
{
    [Theory]
    [InlineData("--add -5", """{"counter":{"add":-5}}""")]
    [InlineData("--add 2 --add 3", """{"counter":{"add":5}}""")]
    [InlineData("--add-member a --remove-member b --add-member c", """{"set":{"add":["a","c"],"remove":["b"]}}""")]
    [InlineData("""--put-field a="x=y" --put-field b=1e400 --remove-field c""", """{"map":{"put":{"a":"x=y","b":1e400},"remove":["c"]}}""")]
    public async Task Update_should_send_its_options_as_json(string options, string body)
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(RespondAsync);

        var run = await RunAsync(server, options);

        Assert.Equal((ExitCode.Success, "9007199254740993\n"), (run.ExitCode, run.Text));
        Assert.Equal(body, Encoding.UTF8.GetString(server.Seen.Single().Body));
    }

    [Theory]
    [InlineData("", "needs a change")]
    [InlineData("--add 1 --add-member a", "different types")]
    [InlineData("--add 1.5", "not a 64-bit integer")]
    [InlineData("--add 9223372036854775807 --add 1", "sum of the amounts")]
    [InlineData("--put-field color", "has no value")]
    [InlineData("--put-field color=red", "double quotes")]
    [InlineData("""--put-field a=1,"b":2""", "not one JSON value")]
    [InlineData("--put-field a=1 --put-field a=2", "twice")]
    public async Task Invalid_options_should_send_nothing(string options, string message)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, options);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Retry_should_keep_the_write_id_and_all_options()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(503, "Timeout"), RespondAsync);

        var run = await RunAsync(server, "--remove-member a --ttl 1m -w all --context abc --json");

        var requests = server.Seen.ToList();
        Assert.Equal([requests[0].WriteId, requests[0].WriteId + ";retry"], requests.Select(request => request.WriteId));
        Assert.All(requests, request =>
            Assert.Equal(("60", "all", "abc"), (request.Parameter("ttl"), request.Parameter("w"), request.Headers["X-AkkaKv-Context"])));
        Assert.Equal("""{"key":"k","value":"9007199254740993","version":"7"}""", run.Text.TrimEnd());
    }

    [Fact]
    public async Task Removal_from_a_missing_key_should_succeed()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(http =>
        {
            http.Response.Headers["X-AkkaKv-Context"] = "abc";
            return http.Response.WriteAsync("[]");
        });

        var run = await RunAsync(server, "--remove-member a");

        Assert.Equal((ExitCode.Success, "[]\n"), (run.ExitCode, run.Text));
    }

    private static Task RespondAsync(HttpContext http)
    {
        http.Response.Headers["X-AkkaKv-Version"] = "7";
        return http.Response.WriteAsync("9007199254740993");
    }

    private static Task<CliRun> RunAsync(FakeServer server, string options) =>
        CliRun.Of(["update", "k", .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--server", server.Address.ToString()]);
}
