using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace AkkaKv.Tidy.Tests;

/// <summary>Every test runs in the README's test command, in the slow tier of CI, or in one part of the soak tests.</summary>
public class TestTierTests
{
    /// <summary>The scripts search for this exact text to find the projects of a tier. The same applies to the Soak attribute.</summary>
    private const string Slow = "[Trait(\"Category\", \"Slow\")]";

    /// <summary>Selects the tests whose seeds are recorded. It is independent of the tier.</summary>
    private const string PlantedBug = "[Trait(\"Kind\", \"PlantedBug\")]";

    private static readonly string[] Parts = [.. Repository.Rows(".ci/soak-parts").Select(row => row[0])];

    private static readonly Lazy<List<MethodDeclarationSyntax>> AllTests =
        new(() => [.. Repository.Sources("tests").Concat(Repository.Sources("samples")).SelectMany(TestsIn)]);

    [Fact]
    public void Every_test_should_belong_to_one_tier_or_part()
    {
        Assert.NotEmpty(AllTests.Value);
        Violations.AssertNone(AllTests.Value.Where(test => !HasOneTier(test)).Select(test =>
            $"{test.SyntaxTree.FilePath}: {test.Identifier} must be unmarked, {Slow}, or in one part of .ci/soak-parts."));
    }

    [Theory]
    [InlineData("", "", true)]
    [InlineData(Slow, "", true)]
    [InlineData(Slow, PlantedBug, true)]
    [InlineData(Slow, "[Soak(\"network\")]", true)]
    [InlineData("", "[Soak(\"netwrok\")]", false)]
    [InlineData("[Soak(\"backup\")]", "[Soak(\"network\")]", false)]
    [InlineData(Slow, "[Trait(\"Category\", \"Soak\")]", false)]
    [InlineData("", "[Obsolete, Trait(\"Category\", \"Slow\")]", false)]
    public void Only_attributes_that_the_scripts_select_should_be_accepted(string onClass, string onMethod, bool isAccepted)
    {
        var file = CSharpSyntaxTree.ParseText($"{onClass} class Tests {{ [LinuxFact] {onMethod} void Test() {{ }} }}");

        Assert.Equal(isAccepted, HasOneTier(Assert.Single(TestsIn(file))));
    }

    [Fact]
    public void Every_test_should_be_in_a_test_project_of_the_solution()
    {
        var solution = File.ReadAllText(Path.Combine(Repository.Root, "AkkaKv.sln")).Replace('\\', '/');
        var folders = AllTests.Value.Select(test => string.Join('/', test.SyntaxTree.FilePath.Split('/')[..2])).Distinct();

        Assert.All(folders, folder =>
        {
            var project = Assert.Single(Repository.Files(folder, ".csproj"));
            Assert.Contains(Repository.Relative(project), solution, StringComparison.Ordinal);
            Assert.Contains("xunit.runner.visualstudio", File.ReadAllText(project), StringComparison.Ordinal);
        });
    }

    [Fact]
    public void Every_simulation_should_belong_to_a_part_that_runs_simulations() =>
        Assert.Equal(["ordinary-seeds", "strong-seeds"], Repository.Rows(".ci/simulations").Select(row => row[5]).Distinct().Order());

    [Theory]
    [InlineData("HintTests")]
    [InlineData("ElasticityTests")]
    [InlineData("RollingRestartTests")]
    [InlineData("AutoscaleTests")]
    public void Ci_should_test_each_core_scenario_with_node_processes(string name)
    {
        var tests = AllTests.Value.Where(test => test.SyntaxTree.FilePath == $"tests/Cluster.Tests/Processes/{name}.cs");

        Assert.Contains(tests, test => TierAttributesOf(test).SequenceEqual([Slow]));
    }

    private static bool HasOneTier(MethodDeclarationSyntax test) => TierAttributesOf(test).Where(text => text != Slow).ToList() switch
    {
        [] => true,
        [var only] => Parts.Any(part => only == $"[Soak(\"{part}\")]"),
        _ => false,
    };

    private static IEnumerable<string> TierAttributesOf(MethodDeclarationSyntax test) =>
        from list in test.AttributeLists.Concat(((TypeDeclarationSyntax)test.Parent!).AttributeLists)
        where (HasAttribute(list, "Trait") || HasAttribute(list, "Soak")) && list.ToString() != PlantedBug
        select list.ToString();

    private static IEnumerable<MethodDeclarationSyntax> TestsIn(SyntaxTree file) =>
        file.GetRoot().DescendantNodes(node => node is not MethodDeclarationSyntax).OfType<MethodDeclarationSyntax>()
            .Where(method => method.AttributeLists.Any(list => HasAttribute(list, "Fact") || HasAttribute(list, "Theory")));

    private static bool HasAttribute(AttributeListSyntax list, string name) =>
        list.Attributes.Any(attribute => attribute.Name.ToString().Contains(name, StringComparison.Ordinal));
}
