using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using AkkaKv.DistributedLock;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using PublicApiGenerator;

namespace AkkaKv.Cluster.Tests;

/// <summary>Guards the packages' public API: it is small, all of it is meant for applications, and every change is recorded.</summary>
public sealed class PublicSurfaceTests
{
    private const int MaximumTypes = 240;

    private static readonly Assembly[] Packages =
    [
        typeof(Put).Assembly, typeof(IAkkaKvClient).Assembly, typeof(AkkaKvPersistence).Assembly, typeof(LsmStore).Assembly,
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
    public void Public_surface_should_stay_small() =>
        Assert.InRange(Packages.SelectMany(package => package.GetExportedTypes()).Count(type => !type.IsNested), 1, MaximumTypes);

    [Fact]
    public void No_public_type_or_member_should_be_hidden_or_obsolete()
    {
        const BindingFlags declared = BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;
        var members = Packages.SelectMany(package => package.GetExportedTypes()).SelectMany(type => type.GetMembers(declared).Append(type));

        Assert.Empty(members.Where(member => IsHidden(member) || IsObsolete(member)).Select(member => $"{member.DeclaringType} {member}"));
    }

    /// <summary>Akka's JSON serializer stores a message in a journal event with the name of the assembly that had its type.</summary>
    [Theory]
    [InlineData("AkkaKv.Protocol")]
    [InlineData("AkkaKv.Client")]
    public void Client_messages_should_be_found_in_the_assemblies_that_had_them(string assembly)
    {
        Type[] stored =
        [
            typeof(Put), typeof(Get), typeof(Delete), typeof(MultiGet), typeof(MultiPut), typeof(Scan), typeof(Written), typeof(Found),
            typeof(NotFound), typeof(Deleted), typeof(RequestTimeout), typeof(VersionedValue), typeof(WriteCondition), typeof(WriteId),
            typeof(Consistency), typeof(HybridTimestamp),
        ];

        Assert.All(stored, type => Assert.Same(type, Type.GetType($"{type.FullName}, {assembly}")));
    }

    private static bool IsHidden(MemberInfo member) =>
        member.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never;

    /// <summary>The compiler marks ref structs, and constructors of types with required members, only for older compilers.</summary>
    private static bool IsObsolete(MemberInfo member) => member.IsDefined(typeof(ObsoleteAttribute), inherit: false)
        && !member.IsDefined(typeof(CompilerFeatureRequiredAttribute), inherit: false);

    private static string SurfaceOf(Assembly package) =>
        package.GeneratePublicApi(new ApiGeneratorOptions { IncludeAssemblyAttributes = false }).ReplaceLineEndings("\n").TrimEnd() + "\n";
}
