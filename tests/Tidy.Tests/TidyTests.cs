using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace AkkaKv.Tidy.Tests;

/// <summary>Repository conventions that the compiler cannot check.</summary>
public partial class TidyTests
{
    private const int MaxLineLength = 140;

    private static readonly string[] Projects = ["Core", "Client", "Testing", "DistributedLock", "Protocol", "Storage", "Node", "Cli", "Aspire"];

    [Fact]
    public void Namespace_should_be_one_per_project()
    {
        var strays = Projects.SelectMany(project => Repository.Files($"src/{project}", ".cs")
            .Where(path => !File.ReadLines(path).Contains($"namespace {NamespaceOf(project, path)};"))
            .Where(path => Path.GetFileName(path) is not ("Program.cs" or "MovedTypes.cs")));
        Assert.Empty(strays.Select(Repository.Relative));

        // Types keep the namespace in which they were released.
        static string NamespaceOf(string project, string path) => (project, FolderOf(path), Path.GetFileName(path)) switch
        {
            // The convention for service registration.
            (_, _, "AkkaKvServiceCollectionExtensions.cs") => "Microsoft.Extensions.DependencyInjection",
            ("Aspire", _, _) => "Aspire.Hosting",
            ("Client", "Api", _) => "AkkaKv",
            ("Core" or "Client", _, _) => "AkkaKv.Protocol",
            ("Protocol", "Hosting", _) => "AkkaKv.Hosting",
            _ => $"AkkaKv.{project}",
        };
    }

    [Fact]
    public void Tests_of_a_type_should_be_in_the_folder_of_that_type()
    {
        var folders = Repository.Files("src/Node", ".cs").ToDictionary(path => Path.GetFileNameWithoutExtension(path) + "Tests", FolderOf);
        var strays = Repository.Files("tests/Node.Tests", ".cs").Where(path =>
            folders.TryGetValue(Path.GetFileNameWithoutExtension(path), out var folder) && FolderOf(path) != folder);
        Assert.Empty(strays.Select(Repository.Relative));
    }

    [Fact]
    public void Type_should_not_be_spread_over_partial_files()
    {
        var spread =
            from project in Projects
            from file in Repository.Sources($"src/{project}")
            from type in file.Types()
            where type.Modifiers.Any(modifier => modifier.Text == "partial")
            group file.FilePath by (project, type.Identifier.Text) into files
            where files.Count() > 1
            select string.Join(", ", files);
        Violations.AssertNone(spread);
    }

    [Fact]
    public void Source_lines_should_fit_the_configured_width()
    {
        var wide = Repository.Files("src", ".cs").SelectMany(path => File.ReadLines(path)
            .Select((line, index) => line.Length > MaxLineLength ? $"{Repository.Relative(path)}:{index + 1}" : null));
        Violations.AssertNone(wide.OfType<string>());
    }

    [Fact]
    public void Source_should_have_no_leftovers()
    {
        var left = Repository.Files("src", ".cs").Concat(Repository.Files("tests", ".cs"))
            .Where(path => !path.EndsWith("TidyTests.cs", StringComparison.Ordinal))
            // Test attributes skip soak runs, and tests whose programs are missing.
            .Where(path => !path.EndsWith("Attribute.cs", StringComparison.Ordinal))
            .SelectMany(path => File.ReadLines(path).Select((line, at) => (Where: $"{Repository.Relative(path)}:{at + 1}", line)))
            .Where(line => Leftover().IsMatch(line.line));
        Violations.AssertNone(left);
    }

    [Fact]
    public void Tests_should_wait_for_events_and_not_for_time()
    {
        var sleeps = Repository.Files("tests", ".cs")
            .Where(path => !path.EndsWith("TidyTests.cs", StringComparison.Ordinal))
            // Benchmarks measure over fixed periods.
            .Where(path => !Repository.Relative(path).StartsWith("tests/Benchmarks/", StringComparison.Ordinal))
            .SelectMany(path => Sleep().Matches(File.ReadAllText(path)).Select(match => $"{Repository.Relative(path)}: {match.Value}"));
        Violations.AssertNone(sleeps);
    }

    [Theory]
    [InlineData("await Task.Delay(100);", true)]
    [InlineData("await Eventually.HoldsAsync(Limit, () => watch.Elapsed >= next, what);", true)]
    [InlineData("await Eventually.HoldsAsync(() =>\n Stopwatch.GetElapsedTime(start) > time, what);", true)]
    [InlineData("SpinWait.SpinUntil(() => DateTime.UtcNow > end);", true)]
    [InlineData("using var timer = new PeriodicTimer(time);\n await timer.WaitForNextTickAsync();", true)]
    [InlineData("using var polls = new PeriodicTimer(time);\n while (!IsDone) await polls.WaitForNextTickAsync();", false)]
    [InlineData("await Task.Delay(Timeout.Infinite, stop);", false)]
    public void Sleep_should_be_found_in_each_form(string code, bool isFound) => Assert.Equal(isFound, Sleep().IsMatch(code));

    /// <summary>On Unix, the runtime's own methods report success when fsync fails.</summary>
    [Fact]
    public void Files_should_be_synced_only_through_DiskSync()
    {
        var syncs = Repository.Files("src", ".cs")
            .Where(path => Repository.Relative(path) != "src/Storage/IO/DiskSync.cs")
            .SelectMany(path => File.ReadLines(path).Select((line, at) => (Where: $"{Repository.Relative(path)}:{at + 1}", line)))
            .Where(line => UncheckedSync().IsMatch(line.line));
        Violations.AssertNone(syncs);
    }

    [Theory]
    [InlineData("file.Flush(true);", true)]
    [InlineData("file.Flush(flushToDisk: isDurable);", true)]
    [InlineData("RandomAccess.FlushToDisk(handle);", true)]
    [InlineData("file.Flush();", false)]
    public void Unchecked_sync_should_be_found_in_each_form(string line, bool isFound) => Assert.Equal(isFound, UncheckedSync().IsMatch(line));

    [Fact]
    public void Files_should_contain_no_absolute_paths()
    {
        var paths = Repository.Files(".", ".cs", ".md", ".csproj", ".props", ".conf", ".json", ".yaml", ".sh", ".proto")
            .Where(path => !path.EndsWith("TidyTests.cs", StringComparison.Ordinal))
            .Where(path => MachinePath().IsMatch(File.ReadAllText(path)));
        Assert.Empty(paths.Select(Repository.Relative));
    }

    [Fact]
    public void Package_version_should_be_exact_and_central()
    {
        var central = XDocument.Load(Path.Combine(Repository.Root, "Directory.Packages.props"));
        var versions = central.Descendants("PackageVersion").Select(package => package.Attribute("Version")!.Value)
            .Where(version => version != "$(DotNetPackagesVersion)")
            .Concat(central.Descendants("DotNetPackagesVersion").Select(version => version.Value));
        Assert.All(versions, version => Assert.Matches(@"^\d+(\.\d+)+(-[\w.]+)?$", version));
        var own = Repository.Files(".", ".csproj").Where(path => XDocument.Load(path).Descendants("PackageReference")
            .Any(reference => reference.Attribute("Version") is not null));
        Assert.Empty(own.Select(Repository.Relative));
    }

    /// <summary>The first folder below the project's folder.</summary>
    private static string FolderOf(string path) => Repository.Relative(path).Split('/')[2];

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX|REQUIRES)\b|NotImplementedException|\bSkip\s*=")]
    private static partial Regex Leftover();

    [GeneratedRegex(
        """
        Thread\.Sleep | Task\.Delay\((?!Timeout\.Infinite)
        # A condition that only reads the clock.
        | \(\)\s*=>\s*[\w.]*(Elapsed|\.UtcNow|\.Now|TickCount|Stopwatch\.GetTimestamp)[\w.]*(\(\w*\)[\w.]*)?\s*>
        # A timer that is awaited outside a loop.
        | new\ PeriodicTimer\([^;]*;\s*await\ \w+\.WaitForNextTickAsync
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Sleep();

    [GeneratedRegex(@"\bFlush\(\s*true\b|\b[Ff]lushToDisk\b")]
    private static partial Regex UncheckedSync();

    [GeneratedRegex(@"/(work|root|home)/[a-z]")]
    private static partial Regex MachinePath();
}
