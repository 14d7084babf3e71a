using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class ImportCommandTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Import_should_write_every_record_of_a_plain_file_byte_for_byte()
    {
        await using var server = await FakeServer.OpenAsync();
        // Latin-1 represents the file's bytes, some of which are not valid UTF-8.
        var file = _folder.Write("f.txt", Encoding.Latin1.GetBytes("k1\tv1\r\n\n\u00ff\t\u00fe\0\nlast\ta\tb"));

        var run = await RunAsync([server], file);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.StartsWith("3 records acknowledged, 0 failed", run.Text, StringComparison.Ordinal);
        Assert.Equal("v1\r"u8.ToArray(), server.Store["k1"]);
        Assert.Equal("a\tb"u8.ToArray(), server.Store["last"]);
        Assert.Equal([0xfe, 0x00], server.Store.ByHexKey["FF"]);
        Assert.False(File.Exists(file + ImportState.Extension));
    }

    [Fact]
    public async Task Import_should_read_json_lines_with_their_content_type()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.json", """
            {"key":"a","value":"ü","contentType":"text/x-test"}
            {"key64":"AP8=","value64":"AA=="}
            """);

        var run = await RunAsync([server], file, "--json");

        Assert.Equal((2, 0, 2), (Number(run, "acknowledged"), Number(run, "failed"), Number(run, "linesDone")));
        Assert.Equal("text/x-test", server.Store.ContentTypeOf("a"));
        Assert.Equal([0], server.Store.ByHexKey["00FF"]);
    }

    [Fact]
    public async Task Import_should_keep_expiration_times_and_skip_expired_values()
    {
        await using var server = await FakeServer.OpenAsync();
        var later = DateTimeOffset.UtcNow.AddHours(1).ToString("O", CultureInfo.InvariantCulture);
        var file = _folder.Write("f.json", $$"""
            {"key":"gone","value":"x","expiresAt":"2020-01-01T00:00:00.000Z"}
            {"key":"lives","value":"x","expiresAt":"{{later}}","ttl":3600}
            {"key":"wrong","value":"x","expiresAt":"soon"}
            """);

        var run = await RunAsync([server], file, "--json");

        Assert.Equal((1, 1), (Number(run, "acknowledged"), Number(run, "failed")));
        Assert.InRange(decimal.Parse(server.Seen.Single().Parameter("ttl")!, CultureInfo.InvariantCulture), 3000, 3600);
    }

    [Fact]
    public async Task Import_should_leave_out_the_state_of_another_clusters_repair_jobs()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.json", """
            {"key":"akka-persistence/journal/akkakv-repair-7/1","value64":"AA=="}
            {"key":"akka-persistence/journal//sharding/akkakv-repairShard/3/head","value64":"AA=="}
            {"key":"akka-persistence/journal/cart-7/1","value64":"AA=="}
            """);

        var run = await RunAsync([server], file);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.StartsWith("1 record acknowledged, 0 failed", run.Text, StringComparison.Ordinal);
        Assert.Contains("Skipped 2 records", run.Error, StringComparison.Ordinal);
        Assert.Single(server.Seen);
    }

    [Fact]
    public async Task Import_should_do_nothing_with_an_empty_file()
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync([server], _folder.Write("empty", ""));

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Import_should_read_standard_input()
    {
        await using var server = await FakeServer.OpenAsync();

        var input = new CliRun.Setting { Input = "a=1\n"u8.ToArray() };
        var run = await CliRun.In(input, "import", "-", "--separator", "=", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal("1"u8.ToArray(), server.Store["a"]);
    }

    [Fact]
    public async Task Import_should_report_invalid_lines_and_write_the_rest()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.txt", "a\t1\nbad\nb\t2\n");

        var run = await RunAsync([server], file);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains($"{file}:2: there is no separator", run.Error, StringComparison.Ordinal);
        Assert.Contains("--resume", run.Error, StringComparison.Ordinal);
        Assert.Equal(2, server.Store.Count);
        Assert.Equal("""{"lines":1,"bytes":4}""", await File.ReadAllTextAsync(file + ImportState.Extension));
    }

    [Fact]
    public async Task Import_should_list_no_more_failures_than_fit_on_a_screen()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.txt", "a\t1\n" + string.Concat(Enumerable.Repeat("bad\n", 50)));

        var run = await RunAsync([server], file);

        Assert.Equal(LineRemarks.ShownLimit, run.Error.Split('\n').Count(line => line.StartsWith(file, StringComparison.Ordinal)));
        Assert.Contains("and 30 more", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_fail_only_the_rejected_record()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (seen, context) =>
        {
            if (Encoding.UTF8.GetString(seen.Key!) != "big")
                return false;
            await FakeServer.Answer(413, "ValueTooLarge")(context);
            return true;
        };

        var run = await RunAsync([server], _folder.Write("f.txt", "a\t1\nbig\t2\nb\t3\n"));

        Assert.Equal((ExitCode.Failed, 2), (run.ExitCode, server.Store.Count));
        Assert.Contains("f.txt:2: ValueTooLarge from the server.", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_lose_no_record_when_servers_fail_in_every_way()
    {
        var store = new FakeStore();
        await using var dies = await FakeServer.OpenAsync(store);
        await using var drops = await FakeServer.OpenAsync(store);
        await using var busy = await FakeServer.OpenAsync(store);
        var died = 0;
        dies.Script = async (seen, context) =>
        {
            // This server fails after 20 requests. The last write may be applied, but its response never arrives.
            if (Interlocked.Increment(ref died) <= 20)
                return false;
            if (died % 2 == 0)
                await store.AnswerAsync(seen, context.Response);
            context.Abort();
            return true;
        };
        drops.Script = Every(7, FakeServer.Drop);
        busy.Script = Every(5, FakeServer.Answer(503, "Timeout"));
        var lines = Enumerable.Range(0, 500).Select(index => $"key{index}\tvalue{index}\n").ToList();

        var run = await RunAsync([dies, drops, busy], _folder.Write("f.txt", string.Concat(lines)), "--parallel", "8");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal(500, store.Count);
        Assert.Equal(500, store.Writes.Count);
        Assert.All(lines.Index(), line => Assert.Equal($"value{line.Index}", Encoding.UTF8.GetString(store[$"key{line.Index}"]!)));
    }

    [Fact]
    public async Task Import_should_write_the_lines_of_one_key_in_their_order()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = Every(11, FakeServer.Answer(503, "Overloaded"));
        var lines = Enumerable.Range(0, 600).Select(index => $"key{index % 3}\t{index}\n");

        await RunAsync([server], _folder.Write("f.txt", string.Concat(lines)), "--parallel", "16", "--allow-loss");

        foreach (var writes in server.Store.Writes.GroupBy(write => write.Key))
        {
            var order = writes.Select(write => int.Parse(write.Value, CultureInfo.InvariantCulture)).ToList();
            Assert.Equal(order.Order(), order);
        }
    }

    [Fact]
    [Soak("tools")]
    public async Task Import_should_stop_reading_while_its_writer_waits()
    {
        const int InFlightQueuedAndInHand = 1 + 4 + 1;
        await using var server = await FakeServer.OpenAsync();
        using var stop = new StopSignals();
        // The server must not respond until the import has ended. An earlier response would race with the cancellation.
        var response = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Script = (_, _) => response.Task;
        await using var endless = new EndlessRecords();
        using var client = new KvClient(new ServerSet([server.Address], TimeProvider.System), RetryPolicy.Default, TimeProvider.System);
        await using var source = new FileSource(endless, "endless", new ImportOptions(), TimeProvider.System, _ => { });
        using var importer = new Importer(client, writers: 1, TimeSpan.FromMinutes(1), default, TimeProvider.System);

        var import = importer.RunAsync(source, stop.Token);
        await Eventually.HoldsAsync(TimeSpan.FromMinutes(1), () => importer.LinesRead >= InFlightQueuedAndInHand, "the queue is full");
        stop.Request();
        var failure = await Record.ExceptionAsync(() => import);
        response.SetResult(true);

        Assert.IsAssignableFrom<OperationCanceledException>(failure);
        Assert.Equal(InFlightQueuedAndInHand, importer.LinesRead);
    }

    [Fact]
    public async Task Import_should_resume_where_all_lines_before_were_acknowledged()
    {
        await using var server = await FakeServer.OpenAsync();
        using var stop = new StopSignals();
        var completed = 0;
        server.Script = (_, _) =>
        {
            if (Interlocked.Increment(ref completed) == 100)
                stop.Request();
            return Task.FromResult(false);
        };
        var lines = Enumerable.Range(0, 1000).Select(index => $"key{index}\tvalue{index}\n");
        var file = _folder.Write("f.txt", string.Concat(lines));

        var first = await CliRun.In(new() { Stop = stop }, "import", file, "--parallel", "4", "--server", server.Address.ToString());
        var done = new ImportState(file + ImportState.Extension).Load()!.Value.Lines;
        Assert.Equal(ExitCode.Interrupted, first.ExitCode);
        Assert.InRange(done, 1, 999);
        for (var line = 0; line < done; line++)
            Assert.NotNull(server.Store[$"key{line}"]);

        server.Seen.Clear();
        var second = await RunAsync([server], file, "--resume", "--json");
        Assert.Equal((ExitCode.Success, 1000 - done), (second.ExitCode, Number(second, "acknowledged")));
        Assert.Equal(1000 - done, server.Seen.Count);
        Assert.Equal(1000, server.Store.Count);
        Assert.False(File.Exists(file + ImportState.Extension));
    }

    [Fact]
    public async Task Import_should_resume_in_the_format_detected_from_the_first_line()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.txt", "\na\t1\n{\t2\n");
        _folder.Write("f.txt" + ImportState.Extension, """{"lines":2,"bytes":5}""");

        var run = await RunAsync([server], file, "--resume");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal([("{", "2")], server.Store.Writes);
    }

    [Theory]
    [InlineData("f.tsv", "a\t1\nb\t2\nc\t3\n")]
    [InlineData("f.csv", "key,value\na,\"1\n1\"\nb,2\nc,3\n")]
    [InlineData("f.json", """[{"key":"a","value":"1"},{"key":"b","value":"2"},{"key":"c","value":"3"}]""")]
    [InlineData("f.json.gz", """{"key":"a","value":"1"}{"key":"b","value":"2"}{"key":"c","value":"3"}""")]
    public async Task Import_should_resume_any_format_with_the_first_record_that_failed(string name, string text)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (seen, context) =>
        {
            if (seen.Key is not [(byte)'b'])
                return false;
            await FakeServer.Answer(413, "ValueTooLarge")(context);
            return true;
        };
        using var bytes = new MemoryStream();
        await using (var stream = NamedFormat.Compress(bytes, name) ?? bytes)
            await stream.WriteAsync(Encoding.UTF8.GetBytes(text));
        var file = _folder.Write(name, bytes.ToArray());

        await RunAsync([server], file);
        server.Script = (_, _) => Task.FromResult(false);
        server.Seen.Clear();
        await RunAsync([server], file, "--resume");

        Assert.Equal(["b", "c"], server.Seen.Select(seen => Encoding.UTF8.GetString(seen.Key!)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Import_should_not_resume_a_file_that_has_changed()
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f.txt", "key\tvalue\n");
        var state = _folder.Write("elsewhere", """{"lines":3,"bytes":5}""");

        var run = await RunAsync([server], file, "--resume", "--state", state);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("has changed", run.Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Import_should_stop_when_nothing_is_acknowledged_within_the_timeout()
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (seen, context) =>
        {
            if (Encoding.UTF8.GetString(seen.Key!) == "a")
                return false;
            time.Advance(TimeSpan.FromSeconds(1.5));
            await FakeServer.Answer(503, "NotEnoughReplicas")(context);
            return true;
        };
        var file = _folder.Write("f.txt", "a\t1\n" + string.Concat(Enumerable.Range(0, 1000).Select(index => $"k{index}\t1\n")));

        var run = await CliRun.In(
            new() { Time = time }, "import", file, "--parallel", "1", "--timeout", "1s", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains("complete through line 1;", run.Error, StringComparison.Ordinal);
        Assert.Contains("akkakv: NotEnoughReplicas from the server.", run.Error, StringComparison.Ordinal);
        Assert.InRange(server.Seen.Count, 2, 3);
    }

    private static Func<SeenRequest, HttpContext, Task<bool>> Every(
        int count, Func<HttpContext, Task> fail)
    {
        var requests = 0;
        return async (_, context) =>
        {
            if (Interlocked.Increment(ref requests) % count != 0)
                return false;
            await fail(context);
            return true;
        };
    }

    private static Task<CliRun> RunAsync(FakeServer[] servers, string file, params string[] args) =>
        CliRun.Of(["import", file, .. servers.SelectMany(server => new[] { "--server", server.Address.ToString() }), .. args]);

    private static long Number(CliRun run, string name) => run.Json.GetProperty(name).GetInt64();

    /// <summary>An endless file that returns one line per read.</summary>
    private sealed class EndlessRecords : MemoryStream
    {
        private int _number;

        public override bool CanSeek => false;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            ValueTask.FromResult(Encoding.UTF8.GetBytes($"key{++_number}\tvalue\n", buffer.Span));
    }
}
