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
    [InlineData("README.md", "tests/Example/Program.cs")]
    [InlineData("docs/reference/storage.md", "tests/Storage.Tests/StorageExample.cs")]
    public void Page_should_show_the_example_that_is_compiled(string page, string source)
    {
        var example = File.ReadAllText(Path.Combine(Repository.Root, source)).Trim();
        Assert.Contains(example, File.ReadAllText(Path.Combine(Repository.Root, page)), StringComparison.Ordinal);
    }

    private IEnumerable<(string File, string Anchor)> LinksOf(string page) =>
        from link in _pages[page].Descendants<LinkInline>()
        where !link.Url!.Contains("://", StringComparison.Ordinal)
        let parts = link.Url!.Split('#')
        select (parts[0].Length == 0 ? page : Path.GetFullPath(parts[0], Path.GetDirectoryName(page)!), parts.Length > 1 ? parts[1] : "");

    private bool Exists(string file, string anchor) => anchor.Length == 0
        ? Path.Exists(file)
        : _pages.TryGetValue(file, out var page) && page.Descendants<HeadingBlock>().Any(heading => heading.GetAttributes().Id == anchor);

    [GeneratedRegex(@"(?<![\w/])(docs/[\w/-]+\.md)(?:#([\w-]+))?")]
    private static partial Regex PagePath();
}
