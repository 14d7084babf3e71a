using System.Buffers;
using System.Text;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using static AkkaKv.Cluster.Tests.CountingApplication;

namespace AkkaKv.Cluster.Tests;

/// <summary>The commands that repair journals, against a real node. The simulation covers the decisions.</summary>
[Soak("backup")]
public sealed class JournalCommandTests : IDisposable
{
    private const string Token = "an-admin-token-for-tests";
    private const string Rows = "akka-persistence/journal/cart/";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Repair_should_give_up_the_events_behind_a_gap_only_when_confirmed()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        Assert.Contains("--prefix", (await cluster.RunAsync("journal", "repair")).Error, StringComparison.Ordinal);
        await CountAsync(cluster.Client, increments: 3);
        Assert.Contains("needs no repair", (await cluster.RunAsync("journal", "repair", "--dry-run")).Text, StringComparison.Ordinal);
        await cluster.JsonAsync("delete", Rows + "2");
        var damaged = await cluster.RowsAsync();

        Assert.Equal(ExitCode.Failed, (await cluster.RunAsync("journal", "repair", "--dry-run")).ExitCode);
        var unconfirmed = await cluster.RunAsync("journal", "repair");
        Assert.Equal(ExitCode.Failed, unconfirmed.ExitCode);
        Assert.Contains("Would end before a gap: 1 actor ('cart')", unconfirmed.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Gaps are normal", unconfirmed.Text, StringComparison.Ordinal);
        Assert.Equal(damaged, await cluster.RowsAsync());

        var repaired = (await cluster.JsonAsync("journal", "repair", "--yes")).GetProperty("journals")[0];
        Assert.Equal(1, repaired.GetProperty("removedEvents").GetInt32());
        Assert.Equal(6, await CountAsync(cluster.Client, increments: 5));
        Assert.Equal(1, (await cluster.JsonAsync("journal", "trim")).GetProperty("indexes").GetInt32());
    }

    [Theory]
    [InlineData("")]
    [InlineData("akka-persistence/")]
    public async Task Overwrite_should_return_an_actor_to_the_backup_with_only_the_admin_token(string strongPrefix)
    {
        var strong = strongPrefix.Length > 0 ? $"cluster.consistency.strong = [\"{strongPrefix}\"]" : "";
        await using var cluster = await InProcessCluster.StartAsync(1, strong, adminToken: Token);
        foreach (var (name, grant) in new[] { ("root", new[] { "admin", "--all" }), ("shop", ["write", "akka-persistence/"]) })
        {
            await cluster.JsonAsync("user", "add", name, "--password-file", _folder.Write("password", "a long password"));
            await cluster.JsonAsync(["user", "grant", name, .. grant]);
        }

        await cluster.JsonAsync("user", "mode", "permissive");
        await cluster.JsonAsync("user", "mode", "enforced");
        await using var shop = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [cluster.Address],
            User = "shop",
            Password = "a long password",
            Timeout = TimeSpan.FromSeconds(30),
        });
        await CountAsync(shop, increments: 3);
        await cluster.JsonAsync("backup", "create", _folder["backups"]);
        await CountAsync(shop, increments: 7);
        Assert.IsType<NotFound>(await shop.SendAsync(new Get("\0akkakv/backups")));

        var restored = await cluster.JsonAsync("backup", "restore", _folder["backups"], "--overwrite");

        Assert.Equal(1, restored.GetProperty("journals")[0].GetProperty("rolledBack").GetProperty("count").GetInt32());
        Assert.Equal(12, await CountAsync(shop, increments: 9));
    }

    [Fact]
    public async Task Workers_should_return_an_actor_to_the_backup_but_reject_missing_only()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await CountAsync(cluster.Client, increments: 3);
        await cluster.JsonAsync("backup", "create", _folder.Path);
        await CountAsync(cluster.Client, increments: 7);

        var missing = await Task.WhenAll(Enumerable.Range(1, 2).Select(
            number => cluster.RunAsync("backup", "restore", _folder.Path, "--missing-only", "--dry-run", "--worker", $"{number}/2")));
        var runs = await BackupWorkers.RunAsync(cluster, count: 3, "restore", _folder.Path, "--overwrite");

        Assert.Contains(missing, run => run.ExitCode == ExitCode.Usage);
        Assert.Equal(1, runs[0].Json.GetProperty("journals")[0].GetProperty("rolledBack").GetProperty("count").GetInt32());
        Assert.Equal(12, await CountAsync(cluster.Client, increments: 9));
    }

    [Fact]
    public async Task Export_should_keep_the_state_of_an_actor_that_deletes_its_events_meanwhile()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        await CountAsync(source.Client, increments: 3);
        using var client = new KvClient(new ServerSet([new Uri(source.Address)], TimeProvider.System), RetryPolicy.Default, TimeProvider.System);
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = Stream.Null, Error = TextWriter.Null, Stop = stop };
        var tail = new JournalTail(new JournalConnection(client, Eventually.Limit, terminal, isJson: true), prefix: "");

        // The export has passed the head row and the first event when the actor saves a snapshot and removes the other events.
        var rows = await new Exporter(client, pageRows: 100, Eventually.Limit).ReadAllAsync(default)
            .Where(row => Encoding.UTF8.GetString(row.Key) is not (Rows + "2" or Rows + "3"))
            .ToListAsync();
        rows.ForEach(tail.Note);
        await CountAsync(source.Client, increments: 1, untilDeleted: Rows + "3");
        await tail.AppendAsync(rows.Add, default);

        await using var target = await InProcessCluster.StartAsync(1);
        var imported = await target.JsonAsync("import", _folder.Write("export.jsonl", string.Join('\n', rows.Select(JsonOf))));
        Assert.Equal(0, imported.GetProperty("duplicates").GetInt32());
        Assert.Equal(5, await CountAsync(target.Client, increments: 1));
    }

    [Fact]
    public async Task Import_with_a_failed_record_should_say_that_it_has_not_checked_the_journal()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await CountAsync(cluster.Client, increments: 2);
        await cluster.JsonAsync("export", _folder["export.jsonl"]);
        await File.AppendAllTextAsync(_folder["export.jsonl"], "{\"key\":\"\",\"value\":\"1\"}\n");

        var run = await cluster.RunAsync("import", _folder["export.jsonl"]);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("journal was not checked for gaps", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_explain_a_gap_that_it_has_closed()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await CountAsync(cluster.Client, increments: 3);
        await cluster.JsonAsync("delete", Rows + "2");
        await cluster.JsonAsync("export", _folder["export.jsonl"]);

        var run = await cluster.RunAsync("import", _folder["export.jsonl"]);

        Assert.Contains("Ended before a gap: 1 actor ('cart')", run.Error, StringComparison.Ordinal);
        Assert.Contains("Gaps are normal if the actors ran during the copy", run.Error, StringComparison.Ordinal);
    }

    private static string JsonOf(KvRow row)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json)) row.WriteTo(writer);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }
}
