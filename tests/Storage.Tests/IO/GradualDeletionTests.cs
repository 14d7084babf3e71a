using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class GradualDeletionTests : IDisposable
{
    private const int Pieces = 4;
    private const long Bytes = Pieces * GradualDeletion.PieceBytes;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("akkakv-");
    private readonly LocalFileSystem _files = LocalFileSystem.Instance;
    private readonly string _path;

    public GradualDeletionTests()
    {
        _path = Path.Combine(_directory.FullName, "table");
        using var file = File.Create(_path);
        file.SetLength(Bytes);
    }

    public void Dispose() => _directory.Delete(recursive: true);

    [LinuxFact("file leases")]
    public void File_should_lose_its_name_before_it_shrinks()
    {
        List<bool> hadName = [];

        _files.DeleteGradually(_path, () => hadName.Add(File.Exists(_path)));

        Assert.Equal(Enumerable.Repeat(false, Pieces - 1), hadName);
    }

    [Fact]
    public void Hard_link_should_keep_the_whole_file()
    {
        var checkpoint = Path.Combine(_directory.FullName, "checkpoint");
        _files.Link(_path, checkpoint);

        _files.DeleteGradually(_path, pause: null);

        Assert.False(File.Exists(_path));
        Assert.Equal(Bytes, new FileInfo(checkpoint).Length);
    }

    [Fact]
    public void Open_reader_should_keep_the_whole_file()
    {
        using var reader = _files.OpenRead(_path);

        _files.DeleteGradually(_path, pause: null);

        Assert.Equal(1, reader.Read(Bytes - 1, new byte[1]));
    }

    [Fact]
    public void Missing_file_should_be_ignored()
    {
        _files.DeleteGradually(Path.Combine(_directory.FullName, "missing"), pause: null);

        Assert.Equal(["table"], _files.ListFiles(_directory.FullName));
    }
}
