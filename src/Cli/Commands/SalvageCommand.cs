using System.CommandLine;
using AkkaKv.Node;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Prints the writes that only a replaced node holds. It changes nothing in the cluster.</summary>
internal static class SalvageCommand
{
    private const string Description =
        "Print the writes that only a replaced node holds. Compares the node's hinted writes, and those of its last 30 seconds, with the "
        + "cluster, and changes nothing. `akkakv import` merges the output. Both need admin rights and all replicas of the keys.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("salvage", Description);
        var directory = new Argument<string>("DIR") { Description = "The node's old data directory, such as data/aside-1" };
        var absent = new Option<bool>("--absent") { Description = "Include keys that the cluster lacks, and may have deleted since" };
        var deletions = new Option<bool>("--deletions") { Description = "Include deletions, as records without a value" };
        var all = new Option<bool>("--all") { Description = "Do not compare the writes with the cluster" };
        command.Add(directory);
        command.Add(absent);
        command.Add(deletions);
        command.Add(all);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for each key");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetRequiredValue(directory));
            if (!DataDirectoryVerifier.IsDataDirectory(LocalFileSystem.Instance, path))
                throw CliException.Usage($"{Paths.Short(path)} is not a data directory.", "A replaced node moves its data to aside-1.");

            using var connection = parsed.GetValue(all) ? null : client.Connect(parsed, terminal);
            var export = new SalvageExport(terminal, connection, client.TimeoutOf(parsed))
            {
                IncludesAbsent = parsed.GetValue(absent),
                IncludesDeletions = parsed.GetValue(deletions),
            };
            if (terminal.Pipe is not null) PipedOutput.MakeNewFilePrivate();
            await RunAsync(export, path, cancellationToken);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task RunAsync(SalvageExport export, string path, CancellationToken cancellationToken)
    {
        try
        {
            await export.RunAsync(WriteSalvage.ReadAsync(LocalFileSystem.Instance, path), cancellationToken);
        }
        catch (IOException error) when (FileLocks.IsHeld(error))
        {
            throw new CliException(
                ExitCode.Failed, $"A running node is using {Paths.Short(path)}.", "Name its subdirectory aside-1, or stop it.", "InUse");
        }
        catch (Exception damage) when (damage is InvalidDataException or StorageException)
        {
            throw new CliException(ExitCode.Failed, $"Cannot read {Paths.Short(path)}: {damage.Message}", "Run `akkakv verify` on it.");
        }
    }
}
