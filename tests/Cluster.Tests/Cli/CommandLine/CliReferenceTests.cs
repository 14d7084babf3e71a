namespace AkkaKv.Cli.Tests;

public sealed class CliReferenceTests
{
    [Fact]
    public void Reference_should_match_the_command_definitions()
    {
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = Stream.Null, Error = TextWriter.Null, Stop = stop };

        ReferencePage.AssertCurrent("cli.md", _ => [CliReference.Of(CliApplication.CreateRootCommand(terminal))]);
    }
}
