using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Applies <see cref="BlockingIo"/> to a node's files. Only <see cref="IReadableFile.TryReadCached"/> may run on a loop.</summary>
/// <remarks>A writable file is checked only when it is opened, because a wrapper would hide its support for direct I/O.</remarks>
internal sealed class LoopCheckedFileSystem(IFileSystem files, BlockingIo blocking) : IFileSystem
{
    public IWritableFile Create(string path) => Checked(path).Create(path);

    public IWritableFile Reuse(string path) => Checked(path).Reuse(path);

    public IReadableFile OpenRead(string path) => new ReadableFile(Checked(path).OpenRead(path), path, blocking);

    public bool FileExists(string path) => Checked(path).FileExists(path);

    public bool HasOneName(string path) => Checked(path).HasOneName(path);

    public IReadOnlyList<string> ListFiles(string directory) => Checked(directory).ListFiles(directory);

    public void CreateDirectory(string directory) => Checked(directory).CreateDirectory(directory);

    public bool MakePrivate(string directory, Func<string, bool> isOwned) => Checked(directory).MakePrivate(directory, isOwned);

    public void Rename(string source, string target) => Checked(source).Rename(source, target);

    public void Link(string source, string target) => Checked(source).Link(source, target);

    public void Delete(string path) => Checked(path).Delete(path);

    public void DeleteGradually(string path, Action? pause) => Checked(path).DeleteGradually(path, pause);

    public void SyncDirectory(string directory) => Checked(directory).SyncDirectory(directory);

    public IDisposable Lock(string path) => Checked(path).Lock(path);

    private IFileSystem Checked(string path)
    {
        blocking.AssertAllowed(path);
        return files;
    }

    private sealed class ReadableFile(IReadableFile file, string path, BlockingIo blocking) : IReadableFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer)
        {
            blocking.AssertAllowed(path);
            return file.Read(offset, buffer);
        }

        public int ReadOnce(long offset, Span<byte> buffer)
        {
            blocking.AssertAllowed(path);
            return file.ReadOnce(offset, buffer);
        }

        public bool TryReadCached(long offset, Span<byte> buffer) => file.TryReadCached(offset, buffer);

        public void Dispose() => file.Dispose();
    }
}
