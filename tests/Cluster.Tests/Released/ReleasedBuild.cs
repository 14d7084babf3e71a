using System.Collections.Concurrent;
using System.Formats.Tar;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Builds the releases from the repository's history, so that tests can run their nodes and clients beside the current ones.</summary>
/// <remarks>Builds are cached by commit in the user's local application data, so only the first run on a machine waits for them.</remarks>
internal static class ReleasedBuild
{
    /// <summary>Version 0.5.0, with which this build must work.</summary>
    public const string Latest = "c5c9e561b7dc1414e6f9e8d572293f19ebadcaee";

    /// <summary>Version 0.4.0, beside which this build must refuse to serve.</summary>
    public const string Unsupported = "5b5f64d913d1fdcbaaa43cee8a0aea2dbf6abd9d";

    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Folders = new();

    /// <summary>Why the releases cannot be built in this checkout, or null if they can.</summary>
    public static string? SkipReason { get; } = ExternalPrograms.SkipReason("git")
        ?? (Command.Succeeds("git", "cat-file", "-e", Unsupported) ? null : ExternalPrograms.Missing("the releases (git fetch --unshallow)"));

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
            var (framework, language) = commit == Unsupported ? ("net10.0", "14") : ("net11.0", "latest");
            await Command.RunAsync(
                source, "dotnet", "build", Path.Combine("src", "Cli"), "-c", "Release", "-f", framework, "-o", output, "-nologo", "-v", "quiet",
                "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:CopyLocalLockFileAssemblies=true", "-nodeReuse:false",
                $"-p:LangVersion={language}", "-p:RollForward=Major");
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
