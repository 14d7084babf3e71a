using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Text.RegularExpressions;
using AkkaKv.DistributedLock;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using PublicApiGenerator;

namespace AkkaKv.Cluster.Tests;

/// <summary>Guards the packages' public API: every change must be recorded, and no released member may be removed.</summary>
public sealed partial class PublicSurfaceTests
{
    private static readonly Assembly[] Packages =
    [
        typeof(Put).Assembly, typeof(IAkkaKvClient).Assembly, typeof(AkkaKvClient).Assembly, typeof(LsmStore).Assembly,
        typeof(Node.AkkaKvNode).Assembly, typeof(InMemoryAkkaKv).Assembly, typeof(AkkaKvLock).Assembly,
    ];

    public static TheoryData<string> Names => [.. Packages.Select(package => package.GetName().Name!)];

    /// <summary>After an intended change, <c>AKKAKV_WRITE_API=1</c> regenerates the files.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void Public_surface_should_change_only_together_with_its_file(string name)
    {
        var file = Path.Combine(Command.Repository, "api", $"{name}.txt");
        var surface = SurfaceOf(Packages.Single(package => package.GetName().Name == name));
        if (Environment.GetEnvironmentVariable("AKKAKV_WRITE_API") == "1") File.WriteAllText(file, surface);
        Assert.Equal(File.ReadAllText(file), surface);
    }

    [Fact]
    public void Obsolete_types_and_members_should_be_hidden_from_IntelliSense()
    {
        const BindingFlags declared = BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;
        var obsolete = Packages.SelectMany(package => package.GetExportedTypes())
            .SelectMany(type => type.GetMembers(declared).Append(type))
            // The compiler marks ref structs, and constructors of types with required members, for older compilers.
            .Where(member => !member.IsDefined(typeof(CompilerFeatureRequiredAttribute), inherit: false))
            .Where(member => member.IsDefined(typeof(ObsoleteAttribute), inherit: false)).ToList();

        Assert.NotEmpty(obsolete);
        Assert.Empty(obsolete.Where(member => !IsHidden(member)).Select(member => $"{member.DeclaringType} {member}"));
    }

    /// <summary>A warning would break the programs that treat warnings as errors.</summary>
    [Theory]
    [InlineData(typeof(AkkaKvClient), null)]
    [InlineData(typeof(AkkaKvClientOptions), null)]
    [InlineData(typeof(AkkaKvException), null)]
    [InlineData(typeof(Consistency), null)]
    [InlineData(typeof(AkkaKvClientExtensions), "TryAddAsync")]
    [InlineData(typeof(AkkaKvTimeoutException), "Repetition")]
    [InlineData(typeof(AkkaKvTimeoutException), "Transaction")]
    public void Superseded_api_should_be_hidden_without_a_warning(Type type, string? name)
    {
        var members = name is null ? [type] : type.GetMember(name);

        Assert.NotEmpty(members);
        Assert.All(members, member => Assert.True(IsHidden(member) && !member.IsDefined(typeof(ObsoleteAttribute), inherit: false)));
    }

    /// <summary>The latest release recorded its API, so this needs no build of it.</summary>
    [ReleaseFact]
    public async Task Recorded_api_of_the_latest_release_should_still_exist()
    {
        var surfaces = new List<string>();
        foreach (var package in Packages)
            surfaces.Add(await Command.RunAsync(Command.Repository, "git", "show", $"{ReleasedBuild.Latest}:api/{package.GetName().Name}.txt"));
        AssertMembersExist(surfaces);
    }

    [ReleaseTheory]
    [InlineData(ReleasedBuild.First)]
    [InlineData(ReleasedBuild.Second)]
    [InlineData(ReleasedBuild.Third)]
    [InlineData(ReleasedBuild.Fourth)]
    [InlineData(ReleasedBuild.Fifth)]
    [InlineData(ReleasedBuild.Sixth)]
    [InlineData(ReleasedBuild.Seventh)]
    [Soak("upgrades")]
    public async Task Public_api_of_each_release_should_still_exist(string release)
    {
        var released = await ReleasedBuild.FolderAsync(release);
        var context = new AssemblyLoadContext("released");
        var assemblies = Directory.GetFiles(released, "AkkaKv.*.dll").Select(context.LoadFromAssemblyPath).ToList();
        AssertMembersExist(assemblies.Select(SurfaceOf));

        // Compiled programs look for each type in the assembly that had it, so a moved type must be forwarded.
        var unresolved = assemblies.SelectMany(assembly => assembly.GetExportedTypes()).Where(type => type.FullName != "Program")
            .Where(type => Assembly.Load(type.Assembly.GetName().Name!).GetType(type.FullName!) is null);
        Assert.Empty(unresolved);
    }

    private static void AssertMembersExist(IEnumerable<string> releasedSurfaces)
    {
        var before = releasedSurfaces.SelectMany(MembersOf).ToList();
        Assert.Contains(" namespace AkkaKv.Protocol class Found: public bool IsSloppy { get; init; }", before);
        // The web SDK exported the node's empty Program class, which conflicted with the one of an embedding application.
        // These properties have moved to the base class, where both compilers and the runtime find them.
        var gone = before.Select(member => MovedProperty().Replace(member, " namespace AkkaKv class AkkaKvRequestException:"))
            .Except(Packages.SelectMany(package => MembersOf(SurfaceOf(package))))
            .Except([" class Program", " class Program: public Program()"])
            // These limits were raised. A program that was compiled with the old values stays within the new ones.
            .Except([" namespace AkkaKv.Protocol class Transact: public const int MaximumBytes = 4194304;"])
            .Except([" namespace AkkaKv.Protocol class Transact: public const int MaximumKeys = 1000;"])
            // GetAsync<T> returned 0 for a missing number.
            .Where(member => !member.Contains("<T?> GetAsync<T>(", StringComparison.Ordinal))
            // Removing a constraint breaks no caller.
            .Except([" namespace AkkaKv class AkkaKvUpdateExtensions: where T : AkkaKv.IMergeable<T>"]);
        Assert.True(!gone.Any(), string.Join('\n', gone));
    }

    private static bool IsHidden(MemberInfo member) =>
        member.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never;

    private static string SurfaceOf(Assembly package) =>
        package.GeneratePublicApi(new ApiGeneratorOptions { IncludeAssemblyAttributes = false }).ReplaceLineEndings("\n").TrimEnd() + "\n";

    /// <summary>Lists each type and its qualified members. Implemented interfaces and the sealed modifier are allowed to change.</summary>
    private static IEnumerable<string> MembersOf(string surface)
    {
        var types = new Stack<(int Indent, string Name)>();
        foreach (var line in surface.Split('\n'))
        {
            var text = line.Trim();
            var indent = line.Length - line.TrimStart().Length;
            if (text.Length == 0 || text[0] is '{' or '}' or '[') continue;
            // The rest of an attribute whose text was wrapped.
            if (text[0] == '"' && text.EndsWith(")]", StringComparison.Ordinal)) continue;
            while (types.TryPeek(out var outer) && outer.Indent >= indent) types.Pop();
            if (TypeHead().Match(text) is { Success: true } head)
            {
                types.Push((indent, $"{(types.TryPeek(out var outer) ? outer.Name : "")} {head.Value}"));
                yield return types.Peek().Name;
            }
            else
            {
                // An empty body follows a method's constraints if it has any, so it is not part of the signature.
                yield return $"{types.Peek().Name}: {(text.EndsWith(" { }", StringComparison.Ordinal) ? text[..^4] : text)}";
            }
        }
    }

    [GeneratedRegex(@"^ namespace AkkaKv\.Protocol class AkkaKvException:(?=.* (Failure|Key|IsTransient) \{ get; \})")]
    private static partial Regex MovedProperty();

    [GeneratedRegex(@"^namespace [\w.]+|(?<=^public .*)\b(class|struct|interface|enum) \w+(<[\w, ]+>)?")]
    private static partial Regex TypeHead();
}
