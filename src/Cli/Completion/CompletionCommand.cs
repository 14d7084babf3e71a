using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary><c>akkakv completion</c> prints a shell script, which gets its candidates from the hidden <c>akkakv complete</c>.</summary>
internal static class CompletionCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("completion", "Print a shell completion script.");
        foreach (var shell in ShellScript.All) command.Add(Print(terminal, shell));
        return command;
    }

    /// <summary>The command that the scripts call. Each output line has a candidate, a tab and a description.</summary>
    public static Command CreateResponse(Terminal terminal, RootCommand root)
    {
        var command = new Command("complete", "Print the words that can complete a command line.") { Hidden = true };
        var words = new Argument<string[]>("WORD") { Arity = ArgumentArity.ZeroOrMore };
        command.Add(words);
        command.SetAction(parsed =>
        {
            foreach (var (word, description) in Candidates.For(root, parsed.GetValue(words) ?? []))
                terminal.WriteLine($"{word}\t{description}");
        });
        return command;
    }

    private static Command Print(Terminal terminal, ShellScript shell)
    {
        var command = new Command(shell.Name, shell.Use);
        command.SetAction(_ => terminal.WriteLine(shell.Text));
        return command;
    }
}
