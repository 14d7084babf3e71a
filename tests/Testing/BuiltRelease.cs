using System.Formats.Tar;
using System.IO.Compression;
using Xunit;

namespace AkkaKv.Testing;

/// <summary>The output of <c>.ci/release</c>. It is built once, unless <c>AKKAKV_RELEASE</c> names an existing one.</summary>
public sealed class BuiltRelease : IAsyncLifetime
{
    private static readonly string? Existing = Environment.GetEnvironmentVariable("AKKAKV_RELEASE");

    public string Folder { get; } = Existing ?? Directory.CreateTempSubdirectory("akkakv-release-").FullName;

    public string Packages => Path.Combine(Folder, "packages");

    /// <summary>Extracts the archive of a runtime, such as linux-x64, and returns the path of its executable.</summary>
    public async Task<string> ExtractAsync(string runtime, string target)
    {
        var archive = Assert.Single(Directory.GetFiles(Folder, $"akkakv-*-{runtime}.*"));
        var isWindows = Path.GetExtension(archive) == ".zip";
        if (isWindows)
        {
            await ZipFile.ExtractToDirectoryAsync(archive, target);
        }
        else
        {
            await using var tar = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
            await TarFile.ExtractToDirectoryAsync(tar, target, overwriteFiles: false);
        }

        return Path.Combine(Assert.Single(Directory.GetDirectories(target, "akkakv-*")), isWindows ? "akkakv.exe" : "akkakv");
    }

    public Task InitializeAsync() =>
        Existing is null ? Command.RunAsync(Command.Repository, "nice", "bash", ".ci/release", Folder) : Task.CompletedTask;

    public Task DisposeAsync()
    {
        if (Existing is null) Directory.Delete(Folder, recursive: true);
        return Task.CompletedTask;
    }
}
