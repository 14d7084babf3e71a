namespace AkkaKv.Cli;

/// <summary>The directory of <c>dev --temporary</c>. Disposing deletes it, unless it is kept.</summary>
internal sealed class TemporaryDevFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("akkakv-dev-").FullName;

    public bool IsKept { get; set; }

    public void Dispose()
    {
        if (!IsKept) Directory.Delete(Path, recursive: true);
    }
}
