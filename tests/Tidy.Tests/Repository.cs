using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace AkkaKv.Tidy.Tests;

/// <summary>The repository's files, without build output.</summary>
internal static class Repository
{
    private static readonly string[] IgnoredFolders = ["bin", "obj", ".git", "artifacts", "TestResults", "akkakv-data"];

    public static string Root { get; } = FindRoot();

    public static IEnumerable<string> Files(string folder, params string[] extensions) =>
        Below(new DirectoryInfo(Path.Combine(Root, folder)))
            .Where(path => extensions.Any(extension => path.EndsWith(extension, StringComparison.Ordinal)));

    /// <summary>The parsed C# files below a folder. Their paths are relative to the root.</summary>
    public static IEnumerable<SyntaxTree> Sources(string folder) =>
        Files(folder, ".cs").Select(path => CSharpSyntaxTree.ParseText(File.ReadAllText(path), path: Relative(path)));

    /// <summary>The top-level types that a file declares.</summary>
    public static IEnumerable<BaseTypeDeclarationSyntax> Types(this SyntaxTree file) =>
        file.GetRoot().DescendantNodes(node => node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax)
            .OfType<BaseTypeDeclarationSyntax>();

    /// <summary>The words in each row of a table such as <c>.ci/simulations</c>.</summary>
    public static IEnumerable<string[]> Rows(string file) => File.ReadLines(Path.Combine(Root, file))
        .Where(line => line is not ("" or ['#', ..]))
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    public static string Relative(string path) => Path.GetRelativePath(Root, path).Replace('\\', '/');

    private static IEnumerable<string> Below(DirectoryInfo folder) =>
        folder.EnumerateFiles().Select(file => file.FullName)
            .Concat(folder.EnumerateDirectories().Where(child => !IgnoredFolders.Contains(child.Name)).SelectMany(Below));

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "AkkaKv.sln"))) return folder.FullName;
        }

        throw new InvalidOperationException("AkkaKv.sln was not found in any parent folder of the test assembly.");
    }
}
