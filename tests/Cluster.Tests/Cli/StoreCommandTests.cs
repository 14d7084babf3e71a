using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using AkkaKv.Storage;

namespace AkkaKv.Cli.Tests;

/// <summary>`akkakv verify` and `akkakv inspect`, on a store that was written for the test.</summary>
public sealed class StoreCommandTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Verify_should_accept_an_intact_store()
    {
        await WriteStoreAsync(_folder.Path);

        var run = await CliRun.Of("verify", _folder.Path);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.EndsWith("\nNo errors found\n", run.Text);
        Assert.Contains("1 table, 1 log, 3 rows", run.Text);
    }

    [Fact]
    public async Task Verify_should_note_only_files_that_no_node_writes()
    {
        await WriteStoreAsync(_folder.Path);
        foreach (var name in (string[])["keys.stamp", "leaves.doubts", "notes.txt"])
            _folder.Write(name, [1]);

        var run = await CliRun.Of("verify", _folder.Path);

        var note = Assert.Single(run.Text.Split('\n'), line => line.Contains("not a store file", StringComparison.Ordinal));
        Assert.Contains("notes.txt", note, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_should_report_the_file_and_offset_of_corruption()
    {
        await WriteStoreAsync(_folder.Path);
        var table = Directory.GetFiles(_folder.Path, "*.sst").Single();
        Flip(table, 3);

        var run = await CliRun.Of("verify", _folder.Path, "--json");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.False(run.Json.GetProperty("sound").GetBoolean());
        var exception = run.Json.GetProperty("faults")[0];
        Assert.Equal((table, 0), (exception.GetProperty("file").GetString(), exception.GetProperty("offset").GetInt64()));
    }

    [Fact]
    public async Task Verify_should_check_a_nodes_own_files_and_all_its_stores()
    {
        await WriteStoreAsync(_folder["store-0"]);
        await WriteStoreAsync(_folder["store-1"]);
        _folder.Write("identity", [1, 2, 3]);

        var run = await CliRun.Of("verify", _folder.Path, "--json");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal(_folder["identity"], Assert.Single(run.Json.GetProperty("faults").EnumerateArray()).GetProperty("file").GetString());
        Assert.Equal(2, run.Json.GetProperty("stores").GetArrayLength());
    }

    [Fact]
    public async Task Verify_should_reject_a_directory_that_is_not_there()
    {
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("verify", _folder["nothing"])).ExitCode);
    }

    [Fact]
    public async Task Verify_should_reject_a_store_that_is_open()
    {
        await using var store = LsmStore.Open(_folder.Path, new StorageOptions(), LocalFileSystem.Instance);

        var run = await CliRun.Of("verify", _folder.Path);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("Stop it first.", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_should_name_the_data_directories_below_a_folder()
    {
        var data = _folder[Path.Combine("n1", "data")];
        await WriteStoreAsync(Path.Combine(data, "store-0"));

        var run = await CliRun.Of("verify", _folder.Path);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(data, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inspect_should_show_the_key_of_a_nodes_row()
    {
        var token = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(token, Protocol.Token.Of("user:1"u8).Value);
        await using (var store = LsmStore.Open(_folder.Path, new StorageOptions(), LocalFileSystem.Instance))
        {
            var batch = new WriteBatch();
            batch.Put([.. token, .. "user:1"u8], "1"u8);
            await store.CommitAsync(batch);
        }

        var run = await CliRun.Of("inspect", Directory.GetFiles(_folder.Path, "*.log").Single(), "--rows");

        Assert.Contains("key 'user:1'", run.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*.log", "header batch put closed")]
    [InlineData("*.sst", "footer property property property property block put delete")]
    [InlineData("*.manifest", "header edit edit add-table")]
    [InlineData("CURRENT", "current")]
    public async Task Inspect_should_show_every_entry_of_a_file(string pattern, string kinds)
    {
        await WriteStoreAsync(_folder.Path);
        var file = Directory.GetFiles(_folder.Path, pattern).Single();

        var json = await CliRun.Of("inspect", file, "--rows", "--json");
        var text = await CliRun.Of("inspect", file, "--rows");

        var lines = json.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line)).ToList();
        Assert.Equal(kinds, string.Join(' ', lines.Select(line => line.GetProperty("kind").GetString())));
        Assert.Equal(lines.Count, text.Text.Count(c => c == '\n'));
        if (kinds.Contains("delete"))
            Assert.Contains("delete        sequence 2  key 'gone'", text.Text);
    }

    [Fact]
    public async Task Inspect_should_show_entries_up_to_corruption_and_report_its_offset()
    {
        await WriteStoreAsync(_folder.Path);
        var table = Directory.GetFiles(_folder.Path, "*.sst").Single();
        Flip(table, 3);

        var run = await CliRun.Of("inspect", table);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("footer", run.Text);
        Assert.Contains($"{table}, offset 0", run.Error);
    }

    [Fact]
    public async Task Inspect_should_reject_a_file_that_is_not_a_storage_file()
    {
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("inspect", _folder.Write("notes.txt", "x"))).ExitCode);
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("inspect", _folder["000009.log"])).ExitCode);
    }

    private static async Task WriteStoreAsync(string directory)
    {
        await using var store = LsmStore.Open(directory, new StorageOptions { LevelZeroTables = int.MaxValue }, LocalFileSystem.Instance);
        var batch = new WriteBatch();
        batch.Put("a"u8, "1"u8);
        batch.Delete("gone"u8);
        await store.CommitAsync(batch);
        await store.FlushAsync();
        batch.Clear();
        batch.Put(Encoding.UTF8.GetBytes("ü"), [0xff]);
        await store.CommitAsync(batch);
    }

    private static void Flip(string file, int offset)
    {
        var bytes = File.ReadAllBytes(file);
        bytes[offset] ^= 1;
        File.WriteAllBytes(file, bytes);
    }
}
