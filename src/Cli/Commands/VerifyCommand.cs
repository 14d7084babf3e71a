using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Verifies every byte of a stopped node's data directory, or of a single store.</summary>
internal static partial class VerifyCommand
{
    private const string Description =
        "Check a data directory for corruption. The node must be stopped. No files are modified. Checks checksums, key order, filters, "
        + "manifests, sequence numbers, metadata and Merkle trees, prints each fault with its file and offset, and exits with 1 if there "
        + "are any. Obsolete files and a log that a crash cut short are only notes. So is corruption in a log's last append, which looks "
        + "the same.";

    /// <summary>The maximum number of data directories listed in a message.</summary>
    private const int ShownBelow = 8;

    /// <summary>The files that a node adds to each store's directory.</summary>
    private static readonly string[] OwnFiles = ["identity", "keys.stamp", "leaves", "leaves.doubts", "lost"];

    public static Command Create(Terminal terminal)
    {
        var command = new Command("verify", Description);
        var directory = new Argument<string>("DIR") { Description = "A node's data directory, or the directory of one store" };
        var json = new Option<bool>("--json") { Description = "Print one JSON object" };
        command.Add(directory);
        command.Add(json);
        command.SetAction((parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetRequiredValue(directory));
            if (!Directory.Exists(path))
                throw new CliException(ExitCode.Usage, $"Directory not found: {path}.", error: "NoDirectory");

            if (!HoldsData(path)) throw NoData(path);
            var verdict = VerifyStopped(path, cancellationToken);
            if (parsed.GetValue(json))
                WriteJson(verdict, terminal);
            else
                Print(verdict, terminal);
            return Task.FromResult((int)(verdict.Faults.Count == 0 ? ExitCode.Success : ExitCode.Failed));
        });
        return command;
    }

    /// <summary>True for a node's data directory or a store, even a corrupt one.</summary>
    private static bool HoldsData(string path) =>
        DataDirectoryVerifier.IsDataDirectory(LocalFileSystem.Instance, path)
        || Directory.EnumerateFiles(path).Any(file => StoreFile().IsMatch(Path.GetFileName(file)));

    /// <summary>Lists nested data directories, because <c>akkakv dev</c> creates one per node.</summary>
    private static CliException NoData(string path)
    {
        var below = string.Join(", ", Directory.EnumerateDirectories(path)
            .SelectMany(folder => Directory.EnumerateDirectories(folder).Prepend(folder))
            .Where(HoldsData).Order().Take(ShownBelow).Select(Paths.Short));
        return CliException.Usage(
            $"{Paths.Short(path)} is not a data directory.", below.Length == 0 ? null : $"Verify each of its subdirectories: {below}.");
    }

    private static Verdict VerifyStopped(string path, CancellationToken cancellationToken)
    {
        try
        {
            return Verdict.Of(path, LocalFileSystem.Instance, cancellationToken);
        }
        catch (IOException error) when (FileLocks.IsHeld(error))
        {
            throw new CliException(ExitCode.Failed, $"A running node is using {Paths.Short(path)}.", "Stop it first.", "InUse");
        }
    }

    [GeneratedRegex(@"\A(CURRENT|\d+\.(log|sst|manifest))\z")]
    private static partial Regex StoreFile();

    private sealed record Verdict(
        string Path,
        IReadOnlyList<(string Path, VerificationReport Report)> Stores,
        IReadOnlyList<FileRemark> Faults,
        IReadOnlyList<FileRemark> Notes)
    {
        public static Verdict Of(string path, IFileSystem files, CancellationToken stop)
        {
            var faults = new List<FileRemark>();
            IReadOnlyList<string> directories = DataDirectoryVerifier.IsDataDirectory(files, path)
                ? DataDirectoryVerifier.Verify(files, path, (file, what) => faults.Add(new FileRemark(file, 0, what)))
                : [path];
            var stores = directories.Select(store => (store, DataDirectoryVerifier.VerifyStore(files, store, stop))).ToList();
            faults.AddRange(stores.SelectMany(store => store.Item2.Faults));
            var notes = stores.SelectMany(store => store.Item2.Notes)
                .Where(note => !OwnFiles.Contains(System.IO.Path.GetFileName(note.File)));
            return new Verdict(path, stores, faults, [.. notes]);
        }
    }

    private static void Print(Verdict verdict, Terminal terminal)
    {
        foreach (var error in verdict.Faults)
            terminal.WriteLine($"ERROR  {error}");
        foreach (var note in verdict.Notes)
            terminal.WriteLine($"note   {note}");
        foreach (var (path, report) in verdict.Stores)
        {
            terminal.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{path}: {Phrases.Count(report.Tables, "table")}, {Phrases.Count(report.Logs, "log")}, "
                + $"{Phrases.Count(report.Rows, "row")}, {Phrases.Count(report.Bytes, "byte")}, last sequence {report.LastSequence}"));
        }

        terminal.WriteLine(verdict.Faults.Count switch
        {
            0 => "No errors found",
            1 => "1 error found",
            var count => FormattableString.Invariant($"{count} errors found"),
        });
    }

    private static void WriteJson(Verdict verdict, Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteBoolean("sound", verdict.Faults.Count == 0);
        writer.WriteString("directory", verdict.Path);
        WriteRemarks("faults", verdict.Faults);
        WriteRemarks("notes", verdict.Notes);
        writer.WriteStartArray("stores");
        foreach (var (path, report) in verdict.Stores)
        {
            writer.WriteStartObject();
            writer.WriteString("directory", path);
            writer.WriteBoolean("sound", report.IsSound);
            writer.WriteNumber("tables", report.Tables);
            writer.WriteNumber("logs", report.Logs);
            writer.WriteNumber("rows", report.Rows);
            writer.WriteNumber("bytes", report.Bytes);
            writer.WriteNumber("lastSequence", report.LastSequence);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        writer.WriteEndObject();

        void WriteRemarks(string name, IReadOnlyList<FileRemark> remarks)
        {
            writer.WriteStartArray(name);
            foreach (var remark in remarks)
            {
                writer.WriteStartObject();
                writer.WriteString("file", remark.File);
                writer.WriteNumber("offset", remark.Offset);
                writer.WriteString("what", remark.What);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        }
    });
}
