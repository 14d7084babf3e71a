using System.Runtime.CompilerServices;

namespace AkkaKv.Fuzz;

/// <summary>The golden files of the other test projects, from which the targets take their seeds.</summary>
internal static class GoldenFiles
{
    public static string Repository { get; } = RepositoryOf();

    /// <summary>The directories of the golden stores.</summary>
    public static IEnumerable<string> Stores =>
        Directory.GetDirectories(TestDataOf("Storage.Tests"), "store-*").Order(StringComparer.Ordinal);

    /// <summary>The content of the hexadecimal files whose names start with a prefix.</summary>
    public static IEnumerable<byte[]> Hex(string prefix = "") =>
        Directory.GetFiles(TestDataOf("Protocol.Tests"), $"{prefix}*.hex")
            .Concat(Directory.GetFiles(TestDataOf("Node.Tests"), $"{prefix}*.hex"))
            .Order(StringComparer.Ordinal)
            .Select(path => Convert.FromHexString(string.Concat(File.ReadLines(path))));

    private static string TestDataOf(string project) => Path.Combine(Repository, "tests", project, "testdata");

    private static string RepositoryOf([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", ".."));
}
