using System.Xml.Linq;
using Markdig;
using Markdig.Syntax;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace AkkaKv.Tidy.Tests;

/// <summary>Dependencies point down: between projects, and between the folders of <c>src/Node</c>.</summary>
public class LayeringTests
{
    [Theory]
    [InlineData("Storage", "")]
    [InlineData("Core", "")]
    [InlineData("Aspire", "")]
    [InlineData("Client", "Core")]
    [InlineData("Protocol", "Client")]
    [InlineData("Testing", "Client")]
    [InlineData("DistributedLock", "Client")]
    [InlineData("Node", "Protocol Storage")]
    [InlineData("Cli", "Node Protocol Storage")]
    public void Project_should_reference_only_the_layers_below_it(string project, string allowed)
    {
        var references = References(project, "ProjectReference").Select(path => Path.GetFileNameWithoutExtension(path).Split('.')[^1]);
        Assert.Empty(references.Except(allowed.Split(' ')));
    }

    [Theory]
    [InlineData("Storage")]
    [InlineData("Core")]
    [InlineData("Client")]
    [InlineData("Testing")]
    [InlineData("DistributedLock")]
    public void Library_should_not_depend_on_Akka(string project) =>
        Assert.DoesNotContain(References(project, "PackageReference"), package => package.StartsWith("Akka", StringComparison.Ordinal));

    [Fact]
    public void Node_folder_should_use_only_the_folders_below_it_in_the_architecture_page()
    {
        var page = Markdown.Parse(File.ReadAllText(Path.Combine(Repository.Root, "docs/design/architecture.md")));
        var diagram = page.Descendants<FencedCodeBlock>().Single(block => block.Arguments == "layers").Lines.ToString();
        var layers = diagram.Split('\n').Where(line => !line.StartsWith(' ')).Select(line => line.Split(' ')[0]).ToList();
        var files = Repository.Sources("src/Node").ToDictionary(file => file, FolderOf);

        Assert.Equal(files.Values.Distinct().Order(), layers.Order());
        Violations.AssertNone(UpwardReferences(files, layers).Distinct());
    }

    [Fact]
    public void Requests_should_not_use_maintenance()
    {
        var files = Repository.Sources("src/Node/Requests").Concat(Repository.Sources("src/Node/Maintenance"));
        Violations.AssertNone(UpwardReferences(files.ToDictionary(file => file, FolderOf), ["Maintenance", "Requests"]).Distinct());
    }

    [Fact]
    public void Actors_folder_should_hold_all_actors_and_otherwise_only_their_dispatchers()
    {
        var misplaced = Repository.Sources("src/Node")
            .Where(file => !file.FilePath.StartsWith("src/Node/Actors/Dispatchers/", StringComparison.Ordinal))
            // The Petabridge.Cmd handler is compiled only on request, together with its hosting code.
            .Where(file => !file.FilePath.EndsWith("PbmHosting.cs", StringComparison.Ordinal))
            .Where(file => FolderOf(file) == "Actors" != file.Types().Any(IsActor));
        Violations.AssertNone(misplaced.Select(file => file.FilePath));

        static bool IsActor(BaseTypeDeclarationSyntax type) =>
            type.BaseList?.Types[0].Type.ToString() is { } name && (name.EndsWith("Actor", StringComparison.Ordinal) || name == "ActorBase");
    }

    [Fact]
    public void Upward_reference_should_be_found_but_not_a_comment_or_member_with_the_same_name()
    {
        var files = new Dictionary<SyntaxTree, string>
        {
            [CSharpSyntaxTree.ParseText("class Router { Ring _ring; } class Gate; class Actor;", path: "top.cs")] = "Top",
            [CSharpSyntaxTree.ParseText("class Ring { Router _router; int Gate => 1; int Next => Gate; /* Actor */ }", path: "bottom.cs")] =
                "Bottom",
        };

        Assert.Equal(["bottom.cs uses Router from Top"], UpwardReferences(files, ["Top", "Bottom"]));
    }

    private static string FolderOf(SyntaxTree file) => file.FilePath.Split('/')[2];

    private static IEnumerable<string> UpwardReferences(Dictionary<SyntaxTree, string> layerOf, List<string> layers)
    {
        var compilation = CSharpCompilation.Create("layers", layerOf.Keys);
        // Binding is slow, so bind only names that match a type in a higher layer.
        var typesAbove = layers.ToDictionary(layer => layer, layer => layerOf.Where(other => IsAbove(other.Value, layer))
            .SelectMany(other => other.Key.Types()).Select(type => type.Identifier.Text).ToHashSet());
        foreach (var (file, layer) in layerOf)
        {
            var candidates = typesAbove[layer];
            var model = compilation.GetSemanticModel(file);
            foreach (var name in file.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                if (!candidates.Contains(name.Identifier.Text) || model.GetSymbolInfo(name).Symbol is not INamedTypeSymbol type) continue;
                var declaredIn = layerOf[type.DeclaringSyntaxReferences[0].SyntaxTree];
                if (IsAbove(declaredIn, layer)) yield return $"{file.FilePath} uses {type.Name} from {declaredIn}";
            }
        }

        bool IsAbove(string upper, string lower) => layers.IndexOf(upper) < layers.IndexOf(lower);
    }

    private static IEnumerable<string> References(string project, string kind) =>
        XDocument.Load(Repository.Files($"src/{project}", ".csproj").Single())
            .Descendants(kind).Select(reference => reference.Attribute("Include")!.Value);
}
