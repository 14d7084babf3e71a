using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary><c>akkakv completion</c> prints the script for a shell, and that script asks the hidden <c>akkakv complete</c> for words.</summary>
internal static class CompletionCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("completion", "Print a shell completion script.");
        foreach (var shell in ShellScript.All) command.Add(Print(terminal, shell));
        return command;
    }

    /// <summary>For the scripts: prints a candidate a line, its description behind a tab.</summary>
    public static Command CreateResponse(Terminal terminal, RootCommand root)
    {
        var command = new Command("complete", "Print the words that can complete a command line.") { Hidden = true };
        var words = new Argument<string[]>("WORD") { Arity = ArgumentArity.ZeroOrMore };
        command.Add(words);
        command.SetAction(parsed =>
        {
            foreach (var (word, description) in Candidates.For(root, parsed.GetValue(words) ?? [])) terminal.WriteLine($"{word}\t{description}");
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
