using System.Runtime.CompilerServices;

namespace AkkaKv.Storage.Tests;

/// <summary>Stores that earlier releases have written, in <c>testdata</c>. They never change.</summary>
internal static class GoldenStore
{
    /// <summary>A store's folder: the copy in the test output, or the source tree when writing a new store.</summary>
    public static string DirectoryOf(string name) =>
        Settings.WriteGolden ? SourceOf(name) : Path.Combine(AppContext.BaseDirectory, "testdata", name);

    private static string SourceOf(string name, [CallerFilePath] string thisFile = "") =>
        Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(thisFile)!, "..", "testdata", name)).FullName;
}
