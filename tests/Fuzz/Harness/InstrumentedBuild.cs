using SharpFuzz;

namespace AkkaKv.Fuzz;

/// <summary>Creates a copy of this program in which the product's assemblies report their branch coverage to AFL++.</summary>
internal static class InstrumentedBuild
{
    private static readonly string[] Assemblies = ["AkkaKv.Core", "AkkaKv.Protocol", "AkkaKv.Storage", "AkkaKv.Node", "akkakv"];

    /// <summary>
    /// The name prefixes of the storage types that parse files. The others also run on a store's background threads, which would add
    /// coverage that does not depend on the input.
    /// </summary>
    private static readonly string[] StorageParsers =
    [
        "Batch", "BlockBuffer", "BlockCursor", "BlockIO", "BlockSearch", "FileInspector", "LogFormat", "LogReader", "LogRecord", "Manifest",
        "RowScan", "RowSummary", "SortedRun", "StoreOpener", "StoreVerifier", "TableFooter", "TableIndex", "TableIterator", "TableVerifier",
        "Varint", "VersionEdit",
    ];

    /// <summary>Replaces the content of a directory, and returns the path of the program in it.</summary>
    public static string Create(string directory)
    {
        if (Directory.Exists(directory)) Directory.Delete(directory, recursive: true);
        Directory.CreateDirectory(directory);
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory)) File.Copy(file, Path.Combine(directory, Path.GetFileName(file)));
        foreach (var assembly in Assemblies) Fuzzer.Instrument(Path.Combine(directory, $"{assembly}.dll"), IsInstrumented, Options.Value);
        return Path.Combine(directory, Path.GetFileName(typeof(InstrumentedBuild).Assembly.Location));
    }

    private static bool IsInstrumented(string type) => type.StartsWith("AkkaKv.Storage.", StringComparison.Ordinal)
        ? StorageParsers.Any(name => type.StartsWith($"AkkaKv.Storage.{name}", StringComparison.Ordinal))
        : type.StartsWith("AkkaKv.", StringComparison.Ordinal);
}
