using System.Text;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class PrefixDeletionTests
{
    [Theory]
    [InlineData("y\n", ExitCode.Success, 1)]
    [InlineData("YES\r\n", ExitCode.Success, 1)]
    [InlineData("\n", ExitCode.Failed, 13)]
    [InlineData("", ExitCode.Failed, 13)]
    internal async Task Deletion_should_show_the_keys_and_ask(string answer, ExitCode exitCode, int remaining)
    {
        await using var server = await OpenAsync();

        var run = await RunAsync(server, answer, "--prefix", "user/");

        Assert.Equal((exitCode, remaining), (run.ExitCode, server.Store.Count));
        Assert.StartsWith("  'user/10'", run.Error, StringComparison.Ordinal);
        Assert.Contains("... and 2 more", run.Error, StringComparison.Ordinal);
        Assert.Contains("Delete 12 keys with the prefix 'user/'?", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_delete_should_carry_the_length_of_the_prefix_in_bytes()
    {
        await using var server = await OpenAsync();
        foreach (var key in new[] { "é/1", "é/2" }) server.Store.Put(Encoding.UTF8.GetBytes(key), "v"u8.ToArray());

        await RunAsync(server, answer: null, "--prefix", "é/", "--yes");

        Assert.Equal(["3", "3"], server.Seen.Where(seen => seen.Method == "DELETE").Select(seen => seen.Headers["X-AkkaKv-Prefix-Length"]));
    }

    [Fact]
    public async Task Deletion_of_all_keys_should_need_more_than_yes()
    {
        await using var server = await OpenAsync();

        Assert.Equal((ExitCode.Failed, 13), ((await RunAsync(server, "y\n", "--all")).ExitCode, server.Store.Count));
        Assert.Equal(("Deleted 13 keys\n", 0), ((await RunAsync(server, "delete all\n", "--all")).Text, server.Store.Count));
    }

    [Theory]
    [InlineData("standard input is not a terminal", "--prefix", "user/")]
    [InlineData("--prefix is empty", "--prefix", "", "--yes")]
    [InlineData("only one of", "--prefix", "user/", "--all", "--yes")]
    [InlineData("only one of", "--prefix", "user/", "other", "--yes")]
    [InlineData("cannot be combined", "--prefix", "user/", "--if-match", "e1", "--yes")]
    [InlineData("cannot be combined", "--prefix", "dXNlcg==", "--key64", "--yes")]
    [InlineData("delete needs KEY", "--yes")]
    public async Task Doubtful_deletion_should_send_nothing(string message, params string[] args)
    {
        await using var server = await OpenAsync();

        var run = await RunAsync(server, answer: null, args);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Deletion_should_keep_changed_keys_and_held_locks()
    {
        await using var server = await OpenAsync();
        server.Store.Put("user/lock"u8.ToArray(), [], Protocol.Acquire.ListedContentType);
        server.Script = async (request, context) =>
        {
            if (request.Parameter("key") is not ("user%2F11" or "user%2F12")) return false;
            // The first key has a new value, and the second was deleted by another client.
            if (request.Parameter("key") == "user%2F11") context.Response.Headers.ETag = "\"new\"";
            await FakeServer.Answer(StatusCodes.Status412PreconditionFailed, "PreconditionFailed")(context);
            return true;
        };

        var run = await RunAsync(server, answer: null, "--prefix", "user/", "--yes", "--json");

        Assert.Equal((ExitCode.Failed, """{"deleted":11,"changed":1,"locks":1}""", ""), (run.ExitCode, run.Text.Trim(), run.Error));
        Assert.All(server.Seen.Where(seen => seen.Method == "DELETE"), seen => Assert.Equal("\"listed\"", seen.Headers["If-Match"]));
        Assert.NotNull(server.Store["user/lock"]);
    }

    [Fact]
    public async Task Deletion_should_delete_nothing_without_the_index()
    {
        await using var server = await OpenAsync();
        server.FailFirst(FakeServer.Answer(StatusCodes.Status503ServiceUnavailable, "IndexNotReady"));

        var run = await RunAsync(server, answer: null, "--prefix", "user/", "--yes");

        Assert.Equal((ExitCode.Unavailable, 13), (run.ExitCode, server.Store.Count));
    }

    private static async Task<FakeServer> OpenAsync()
    {
        var server = await FakeServer.OpenAsync();
        foreach (var key in Enumerable.Range(10, 12).Select(number => $"user/{number}").Append("other"))
            server.Store.Put(Encoding.UTF8.GetBytes(key), "v"u8.ToArray());
        return server;
    }

    /// <summary>Runs the command on a terminal that gives this answer, or without a terminal if it is null.</summary>
    private static Task<CliRun> RunAsync(FakeServer server, string? answer, params string[] args) => CliRun.In(
        new CliRun.Setting { Input = Encoding.UTF8.GetBytes(answer ?? "y\n"), InputIsTerminal = answer is not null },
        ["delete", .. args, "--server", server.Address.ToString()]);
}
