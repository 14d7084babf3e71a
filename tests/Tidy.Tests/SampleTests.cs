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
    public void Samples_and_guides_should_use_the_names_in_the_root_namespace() => Violations.AssertNone(
        from path in Repository.Files("samples", ".cs")
            .Concat(Repository.Files("docs/guide", ".md"))
            .Concat(Repository.Files("docs/recipes", ".md"))
            .Append(Path.Combine(Repository.Root, "README.md"))
        from use in ProtocolName().Matches(File.ReadAllText(path))
        select $"{Repository.Relative(path)} uses {use.Value}; use AkkaKvConsistency or AkkaKvRequestException.");

    [GeneratedRegex(@"\b(Consistency\.[A-Z]|AkkaKvException\b)")]
    private static partial Regex ProtocolName();
}
