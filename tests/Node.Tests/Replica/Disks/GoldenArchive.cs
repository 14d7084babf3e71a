using System.Formats.Tar;
using System.IO.Compression;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The recorded data directories in <c>testdata</c>, which never change.</summary>
internal static class GoldenArchive
{
    public static void Extract(string name, string target)
    {
        var archive = Path.Combine(Command.Repository, "tests", "Node.Tests", "testdata", $"{name}.tar.gz");
        using var stream = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(stream, target, overwriteFiles: false);
    }
}
