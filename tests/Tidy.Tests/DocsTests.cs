using System.Text.RegularExpressions;
using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace AkkaKv.Tidy.Tests;

public partial class DocsTests
{
    private static readonly MarkdownPipeline GitHub =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    private readonly Dictionary<string, MarkdownDocument> _pages =
        Repository.Files(".", ".md").ToDictionary(Path.GetFullPath, path => Markdown.Parse(File.ReadAllText(path), GitHub));

    [Fact]
    public void Links_should_point_to_existing_files_and_headings()
    {
        var broken =
            from page in _pages.Keys
            from link in LinksOf(page)
            where !Exists(link.File, link.Anchor)
            select $"{Repository.Relative(page)} -> {Repository.Relative(link.File)}#{link.Anchor}";
        Violations.AssertNone(broken);
    }

    [Fact]
    public void Every_page_should_be_linked_from_the_readme()
    {
        var linked = LinksOf(Path.Combine(Repository.Root, "README.md")).Select(link => link.File);
        Assert.Empty(Repository.Files("docs", ".md").Except(linked).Select(Repository.Relative));
    }

    [Fact]
    public void Every_page_beside_the_code_should_be_linked_from_the_architecture_page()
    {
        var linked = LinksOf(Path.Combine(Repository.Root, "docs", "design", "architecture.md")).Select(link => link.File);
        Assert.Empty(Repository.Files("src", "README.md", "FORMAT.md").Except(linked).Select(Repository.Relative));
    }

    [Fact]
    public void Code_and_configuration_should_mention_only_existing_pages()
    {
        var broken =
            from path in Repository.Files(".", ".cs", ".csproj", ".js", ".conf", ".yaml", ".yml", ".json", ".sh", ".proto")
            from mention in PagePath().Matches(File.ReadAllText(path))
            where !Exists(Path.GetFullPath(mention.Groups[1].Value, Repository.Root), mention.Groups[2].Value)
            select $"{Repository.Relative(path)} -> {mention.Value}";
        Violations.AssertNone(broken);
    }

    [Theory]
    [InlineData("src/Storage/README.md", "tests/Storage.Tests/StorageExample.cs")]
    public void Page_should_show_the_example_that_is_compiled(string page, string source)
    {
        var example = File.ReadAllText(Path.Combine(Repository.Root, source)).Trim();
        Assert.Contains(example, File.ReadAllText(Path.Combine(Repository.Root, page)), StringComparison.Ordinal);
    }

    [Fact]
    public void Code_in_the_readme_and_the_recipes_should_come_from_a_linked_sample()
    {
        var snippets = (
            from page in Repository.Files("docs/recipes", ".md").Append(Path.Combine(Repository.Root, "README.md"))
            from block in _pages[page].Descendants<FencedCodeBlock>()
            where block.Info == "csharp"
            select (Page: page, Line: block.Line + 1, Code: TrimLines(block.Lines.ToString()))).ToList();

        Assert.NotEmpty(snippets);
        Violations.AssertNone(
            from snippet in snippets
            where !SamplesOf(snippet.Page).Any(sample => sample.Contains(snippet.Code, StringComparison.Ordinal))
            select $"{Repository.Relative(snippet.Page)}:{snippet.Line} is not an excerpt of a sample that the page links to.");
    }

    private static string TrimLines(string code) => string.Join('\n', code.Split('\n').Select(line => line.Trim()));

    private IEnumerable<string> SamplesOf(string page) => Repository.Files("samples", ".cs")
        .Intersect(LinksOf(page).Select(link => link.File))
        .Select(path => TrimLines(File.ReadAllText(path)));

    private IEnumerable<(string File, string Anchor)> LinksOf(string page) =>
        from link in _pages[page].Descendants<LinkInline>()
        where !link.Url!.Contains("://", StringComparison.Ordinal)
        let parts = link.Url!.Split('#')
        select (parts[0].Length == 0 ? page : Path.GetFullPath(parts[0], Path.GetDirectoryName(page)!), parts.Length > 1 ? parts[1] : "");

    private bool Exists(string file, string anchor) => anchor.Length == 0
        ? Path.Exists(file)
        : _pages.TryGetValue(file, out var page) && page.Descendants<HeadingBlock>().Any(heading => heading.GetAttributes().Id == anchor);

    [GeneratedRegex(@"(?<![\w/])((?:docs|src)/[\w/-]+\.md)(?:#([\w-]+))?")]
    private static partial Regex PagePath();
}
