using System.Text.RegularExpressions;

namespace AkkaKv.Tidy.Tests;

/// <summary>The samples, which are compiled, and the guides show only the current API.</summary>
public partial class SampleTests
{
    /// <summary>These actors exchange the protocol's messages.</summary>
    private static readonly string[] MessageSamples = ["samples/Greeter/", "samples/ShardedCart/"];

    [Fact]
    public void Samples_should_not_need_the_protocol_namespace() => Violations.AssertNone(
        from path in Repository.Files("samples", ".cs")
        let name = Repository.Relative(path)
        where !MessageSamples.Any(folder => name.StartsWith(folder, StringComparison.Ordinal))
        where File.ReadAllText(path).Contains("AkkaKv.Protocol", StringComparison.Ordinal)
        select name);

    [Fact]
    public void Samples_and_guides_should_not_use_superseded_members() => Violations.AssertNone(
        from path in Repository.Files("samples", ".cs")
            .Concat(Repository.Files("docs/guide", ".md"))
            .Concat(Repository.Files("docs/recipes", ".md"))
            .Append(Path.Combine(Repository.Root, "README.md"))
        from use in Superseded().Matches(File.ReadAllText(path))
        select $"{Repository.Relative(path)} uses {use.Value}; see docs/reference/dotnet.md#superseded-members.");

    [GeneratedRegex(@"\b(Consistency\.[A-Z]|(TryAddAsync|AkkaKvException|Repetition|AkkaKvClient|AkkaKvClientOptions|KvRouter)\b)")]
    private static partial Regex Superseded();
}
