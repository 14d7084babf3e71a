using System.CommandLine;
using System.CommandLine.Help;

namespace AkkaKv.Cli;

/// <summary>The `akkakv` command with its subcommands.</summary>
internal static class CliApplication
{
    /// <summary>The prefix of error messages on standard error.</summary>
    public const string FaultPrefix = "akkakv: ";

    public static async Task<ExitCode> RunAsync(IReadOnlyList<string> args, Terminal terminal)
    {
        ParseResult? parsed = null;
        try
        {
            CommandLineText.Check(args, terminal.CommandLine);
            parsed = CommandLineReader.Read(CreateRootCommand(terminal), args);
            if (parsed.Action is HelpAction help)
            {
                HelpPages.Write(parsed, help, terminal);
                return ExitCode.Success;
            }

            using var output = new StreamWriter(terminal.Output, leaveOpen: true);
            var invocation = new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
                Output = output,
                Error = terminal.Error,
            };
            return (ExitCode)await parsed.InvokeAsync(invocation, terminal.Stop.Token);
        }
        catch (Exception exception)
        {
            return ErrorReport.Write(exception, new CommandText(terminal.Program, parsed), args, IsJson(args), terminal);
        }
    }

    public static RootCommand CreateRootCommand(Terminal terminal)
    {
        var root = CreateCommands(terminal);
        root.Add(CompletionCommand.CreateResponse(terminal, root));
        return root;
    }

    private static RootCommand CreateCommands(Terminal terminal) => new("AkkaKv is a distributed key-value store.")
    {
        PutCommand.Create(terminal),
        GetCommand.Create(terminal),
        DeleteCommand.Create(terminal),
        UpdateCommand.Create(terminal),
        AddCommand.Create(terminal),
        TransactionCommand.Create(terminal),
        LockCommand.Create(terminal),
        ListCommand.Create(terminal),
        WatchCommand.Create(terminal),
        StatusCommand.Create(terminal),
        TopCommand.Create(terminal),
        SlowLogCommand.Create(terminal),
        DuCommand.Create(terminal),
        RingCommand.Create(terminal),
        ExplainCommand.Create(terminal),
        HintsCommand.Create(terminal),
        EventsCommand.Create(terminal),
        RepairCommand.Create(terminal),
        CompactCommand.Create(terminal),
        ReadyCommand.Create(terminal),
        ConfigCommand.Create(terminal),
        ClusterCommand.Create(terminal),
        CertCommand.Create(terminal),
        UserCommand.Create(terminal),
        WhoAmICommand.Create(terminal),
        ImportCommand.Create(terminal),
        ExportCommand.Create(terminal),
        BackupCommand.Create(terminal),
        JournalCommand.Create(terminal),
        NodeCommand.Create(terminal),
        DevCommand.Create(terminal),
        VerifyCommand.Create(terminal),
        InspectCommand.Create(terminal),
        BenchCommand.Create(terminal),
        TourCommand.Create(terminal),
        CompletionCommand.Create(terminal),
        HelpPages.CreateExitCodesTopic(),
        HelpPages.CreateAllTopic(),
    };

    // Also called if the command line could not be parsed.
    private static bool IsJson(IEnumerable<string> args) => args.TakeWhile(arg => arg != "--").Contains("--json");
}
