using System.Collections.Concurrent;
using System.Formats.Tar;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Builds the releases from the repository's history, so that tests can run their nodes and clients beside the current ones.</summary>
/// <remarks>Builds are cached by commit in the user's local application data, so only the first run on a machine waits for them.</remarks>
internal static class ReleasedBuild
{
    /// <summary>The original release.</summary>
    public const string First = "72dfee180b61c309f680838130dbaf7ceedb9623";

    /// <summary>The release that added strong keys, prefix rules and the client without Akka.</summary>
    public const string Second = "3e6d0d7fdb112215d60cba5b40b5bb468ae4354f";

    /// <summary>The release that added users, watches, ordered listings, backups and the Redis protocol.</summary>
    public const string Third = "4e8907b746fbfcdea2cbc732ecf1c5eb1d6c63b7";

    /// <summary>The release that added transactions, Redis collections, client certificates and encrypted backups.</summary>
    public const string Fourth = "e99ae6e8a2e0f23584435ff7164833ec1988d8ae";

    /// <summary>The release that added the finalization of upgrades, cells and rate limits. Its clusters start finalized.</summary>
    public const string Fifth = "5ec2adf9fd1ea0cfd3f41d6c96466e36921bb943";

    /// <summary>The release that added sibling deltas, stored digests, local backups and clients that stay in their data center.</summary>
    public const string Sixth = "5b5f64d913d1fdcbaaa43cee8a0aea2dbf6abd9d";

    /// <summary>The release that added counters, sets and maps, feeds, indexes and local purges. It is the first for .NET 11.</summary>
    public const string Seventh = "c5c9e561b7dc1414e6f9e8d572293f19ebadcaee";

    public const string Latest = Seventh;

    public static readonly string[] All = [First, Second, Third, Fourth, Fifth, Sixth, Seventh];

    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Folders = new();

    /// <summary>Why the releases cannot be built in this checkout, or null if they can.</summary>
    public static string? SkipReason { get; } = ExternalPrograms.SkipReason("git")
        ?? (Command.Succeeds("git", "cat-file", "-e", First) ? null : ExternalPrograms.Missing("the releases (git fetch --unshallow)"));

    /// <summary>The folder with a release's assemblies and their dependencies.</summary>
    public static Task<string> FolderAsync(string commit) => Folders.GetOrAdd(commit, _ => new(() => BuildAsync(commit))).Value;

    /// <summary>The path of a release's <c>akkakv.dll</c>.</summary>
    public static async Task<string> ProgramAsync(string commit) => Path.Combine(await FolderAsync(commit), "akkakv.dll");

    private static async Task<string> BuildAsync(string commit)
    {
        var applicationData = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.Create);
        var built = Path.Combine(applicationData, "akkakv-released", commit);
        if (Directory.Exists(built)) return built;

        var work = $"{built}-{Guid.NewGuid():N}";
        var (source, output) = (Path.Combine(work, "source"), Path.Combine(work, "output"));
        Directory.CreateDirectory(source);
        try
        {
            var archive = Path.Combine(work, "source.tar");
            await Command.RunAsync(Command.Repository, "git", "-c", "core.autocrlf=false", "archive", "--output", archive, commit);
            await TarFile.ExtractToDirectoryAsync(archive, source, overwriteFiles: false);
            // The current SDK builds every release, which runs on a later runtime if its own is not installed.
            File.Copy(Path.Combine(Command.Repository, "global.json"), Path.Combine(source, "global.json"), overwrite: true);
            string[] projects = commit == First ? ["Cli"] : ["Testing", "DistributedLock", "Cli"];
            var isForNet10 = Array.IndexOf(All, commit) < Array.IndexOf(All, Seventh);
            var (framework, language) = isForNet10 ? ("net10.0", "14") : ("net11.0", "latest");
            foreach (var project in projects)
            {
                await Command.RunAsync(
                    source, "dotnet", "build", Path.Combine("src", project), "-c", "Release", "-f", framework, "-o", output, "-nologo", "-v", "quiet",
                    "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:CopyLocalLockFileAssemblies=true", "-nodeReuse:false",
                    $"-p:LangVersion={language}", "-p:RollForward=Major");
            }

            Directory.Move(output, built);
        }
        catch (IOException) when (Directory.Exists(built))
        {
            // A concurrent test run finished the same build first.
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }

        return built;
    }
}
