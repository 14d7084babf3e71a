using System.Globalization;
using System.Text;
using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli.Tests;

/// <summary>A file is described by one word per line: a part's offset, with a plus sign if more follow, "value" or "blank".</summary>
public sealed class ImportedCollectionTests : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private FakeServer _server = null!;

    public async Task InitializeAsync()
    {
        _server = await FakeServer.OpenAsync();
        _server.Script = (_, _) => Task.FromResult(true);
    }

    public async Task DisposeAsync() => await _server.DisposeAsync();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("value 0+ 1+", 2)]
    [InlineData("value 0+ blank", 1)]
    [InlineData("value 0+ value", 1)]
    [InlineData("value 0+ 2+ 3", 1)]
    [InlineData("value 1+ 2", 0)]
    [InlineData("0+ 0+ 1", 1)]
    public async Task Missing_part_should_fail_its_collection_even_after_resuming(string lines, int offset)
    {
        foreach (var run in new[] { await ImportAsync(lines, "--allow-loss"), await ImportAsync(lines, "--allow-loss", "--resume") })
        {
            Assert.Equal((ExitCode.Failed, 1), (run.ExitCode, run.Json.GetProperty("failed").GetInt32()));
            Assert.Matches($"jobs.* is incomplete.* offset {offset},.* Import a complete export", run.Error);
        }
    }

    [Fact]
    public async Task Rejected_part_should_end_its_collection_and_resume_at_the_first_part()
    {
        _server.Script = async (_, http) =>
        {
            if (PartsSent() == 2) await FakeServer.Answer(400, "BadRequest")(http);
            return true;
        };
        var failed = await ImportAsync("0+ blank 1+ 2");
        Assert.Equal((ExitCode.Failed, 2), (failed.ExitCode, PartsSent()));

        var resumed = await ImportAsync("0+ blank 1+ 2", "--resume");

        Assert.Equal((ExitCode.Success, 1, 5), (resumed.ExitCode, resumed.Json.GetProperty("acknowledged").GetInt32(), PartsSent()));
    }

    [Fact]
    public async Task Starting_over_should_discard_a_position_past_the_collection_that_it_replaces()
    {
        await ImportAsync("0+ 1 0+");
        Assert.True(File.Exists(_folder["keys.jsonl" + ImportState.Extension]));

        await ImportAsync("0+");

        Assert.False(File.Exists(_folder["keys.jsonl" + ImportState.Extension]));
    }

    [Fact]
    public void Scan_whose_last_step_is_empty_should_still_mark_its_end()
    {
        var last = CollectionPart.Decode(Assert.Single(CollectionPart.Split(7, [], hasMore: false)).Encode());

        Assert.Equal((7, 0, false), (last.Offset, last.Elements.Count, last.HasMore));
    }

    private static string LineOf(string word)
    {
        if (word is "blank" or "value") return word == "blank" ? "" : """{"key":"other","value":"v"}""";
        var part = new CollectionPart(long.Parse(word[..1], CultureInfo.InvariantCulture), [["a"u8.ToArray()]]) { HasMore = word[^1] == '+' };
        var contentType = CollectionType.List.ContentType(CollectionForm.Part);
        return JsonSerializer.Serialize(new { key = "jobs", value = Encoding.UTF8.GetString(part.Encode()), contentType });
    }

    private int PartsSent() => _server.Seen.Count(request => request.Parameter("key") == "jobs");

    private Task<CliRun> ImportAsync(string lines, params string[] options)
    {
        var file = _folder.Write("keys.jsonl", string.Concat(lines.Split(' ').Select(word => LineOf(word) + "\n")));
        return CliRun.Of(["import", file, "--json", "--server", _server.Address.ToString(), .. options]);
    }
}
