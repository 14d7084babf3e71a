using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class PermissionTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("akkakv-").FullName;
    private readonly LocalFileSystem _files = LocalFileSystem.Instance;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [LinuxFact("file modes")]
    public async Task New_store_and_its_checkpoint_should_be_private_but_not_their_existing_parent()
    {
        FileModes.Set(_root, "755");
        await using (var store = await OpenAndWriteAsync("new/store"))
            await store.CheckpointAsync(PathOf("new/copies/first"));

        Assert.Equal([_root], FileModes.NotPrivateIn(_root));
    }

    [LinuxFact("file modes")]
    public async Task Existing_store_and_checkpoint_directory_should_become_private()
    {
        await (await OpenAndWriteAsync("store")).DisposeAsync();
        Directory.CreateDirectory(PathOf("copy"));
        FileModes.Publish(_root);

        await using (var store = await OpenAndWriteAsync("store"))
            await store.CheckpointAsync(PathOf("copy"));

        Assert.Equal([_root], FileModes.NotPrivateIn(_root));
    }

    [LinuxFact("file modes")]
    public void Repair_should_change_neither_foreign_entries_nor_the_targets_of_links()
    {
        Create("data/own/deep/file", "data/notes", "data/lost+found/file", "outside/file");
        File.CreateSymbolicLink(PathOf("data/own/file-link"), PathOf("outside/file"));
        Directory.CreateSymbolicLink(PathOf("data/own-link"), PathOf("outside"));

        Assert.True(_files.MakePrivate(PathOf("data"), name => name is "own" or "own-link"));

        Assert.Equal("700 700 700 600", ModesOf("data", "data/own", "data/own/deep", "data/own/deep/file"));
        Assert.Equal("644 755 755 644", ModesOf("data/notes", "data/lost+found", "outside", "outside/file"));
    }

    [LinuxFact("file modes")]
    public void Shared_directory_should_keep_its_mode()
    {
        Create("sticky/own", "project/own", "project/source/file");
        FileModes.Set(PathOf("sticky"), "1777");

        Assert.True(_files.MakePrivate(PathOf("sticky"), name => name == "own"));
        Assert.True(_files.MakePrivate(PathOf("project"), name => name == "own"));

        Assert.Equal("1777 600 755 600", ModesOf("sticky", "sticky/own", "project", "project/own"));
    }

    [Fact]
    public void Lock_should_outlive_the_stream_that_created_its_file()
    {
        using var held = _files.Lock(PathOf("LOCK"));

        GC.Collect();
        GC.WaitForPendingFinalizers();

        Assert.Throws<IOException>(() => File.OpenHandle(PathOf("LOCK"), FileMode.Open, FileAccess.Write, FileShare.None));
    }

    private string PathOf(string name) => Path.Combine(_root, name);

    private string ModesOf(params string[] names) => string.Join(' ', names.Select(PathOf).Select(FileModes.Of));

    private void Create(params string[] files)
    {
        foreach (var path in files.Select(PathOf))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, "text");
        }

        FileModes.Publish(_root);
    }

    private async Task<LsmStore> OpenAndWriteAsync(string name)
    {
        var store = LsmStore.Open(PathOf(name), new StorageOptions(), _files);
        var batch = new WriteBatch();
        batch.Put("key"u8, "value"u8);
        await store.CommitAsync(batch);
        return store;
    }
}
