namespace AkkaKv.Cli.Tests;

public sealed class CliReferenceTests
{
    private const string Start = "<!-- Generated from the help text by CliReferenceTests, with AKKAKV_WRITE_DOCS=1. -->\n\n";
    private const string End = "<!-- End of the generated text. -->\n";

    /// <summary>After a change to a command, <c>AKKAKV_WRITE_DOCS=1</c> regenerates the page.</summary>
    [Fact]
    public void Reference_should_match_the_command_definitions()
    {
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = Stream.Null, Error = TextWriter.Null, Stop = stop };
        var file = Path.Combine(Command.Repository, "docs/reference/cli.md");
        var page = File.ReadAllText(file).ReplaceLineEndings("\n");
        var parts = page.Split([Start, End], StringSplitOptions.None);
        Assert.Equal(3, parts.Length);

        var expected = parts[0] + Start + CliReference.Of(CliApplication.CreateRootCommand(terminal)) + End + parts[2];

        if (Environment.GetEnvironmentVariable("AKKAKV_WRITE_DOCS") == "1") File.WriteAllText(file, expected);
        else Assert.True(page == expected, "docs/reference/cli.md is out of date. Run this test with AKKAKV_WRITE_DOCS=1 to regenerate it.");
    }
}
