using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Prints the writes that only a replaced node holds. It changes nothing in the cluster, so no deleted key can return.</summary>
internal static class SalvageCommand
{
    private const int ConcurrentRequests = 32;

    public static Command Create(Terminal terminal)
    {
        var command = new Command("salvage", "Print the writes that only a replaced node holds. Import reads the output.");
        var directory = new Argument<string>("DIR") { Description = "The node's old data directory, such as data/aside-1" };
        var all = new Option<bool>("--all") { Description = "Do not omit writes that the cluster has, or has overwritten" };
        command.Add(directory);
        command.Add(all);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for each key");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetRequiredValue(directory));
            if (!DataDirectoryVerifier.IsDataDirectory(LocalFileSystem.Instance, path))
                throw CliException.Usage($"{Paths.Short(path)} is not a data directory.", "A replaced node moves its data to aside-1.");

            using var connection = parsed.GetValue(all) ? null : client.Connect(parsed, terminal);
            var count = await PrintAsync(path, terminal, async write =>
                connection is null || await IsMissingAsync(write, connection, client.TimeoutOf(parsed), cancellationToken));
            terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Writes found: {count:N0}."));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task<long> PrintAsync(string path, Terminal terminal, Func<SalvagedWrite, Task<bool>> isWanted)
    {
        var writer = RowWriter.Create(terminal.Output, RecordFormat.Json, takeFirst: false);
        try
        {
            await foreach (var writes in WriteSalvage.ReadAsync(LocalFileSystem.Instance, path).Chunk(ConcurrentRequests))
            {
                var wanted = await Task.WhenAll(writes.Select(isWanted));
                foreach (var write in writes.Where((_, index) => wanted[index])) writer.Write(RowOf(write));
            }
        }
        catch (IOException locked) when (locked.Message.Contains("LOCK", StringComparison.Ordinal))
        {
            throw new CliException(
                ExitCode.Failed, $"A running node is using {Paths.Short(path)}.", "Name its subdirectory aside-1, or stop it.", "InUse");
        }
        catch (Exception damage) when (damage is InvalidDataException or StorageException)
        {
            throw new CliException(ExitCode.Failed, $"Cannot read {Paths.Short(path)}: {damage.Message}", "Run `akkakv verify` on it.");
        }

        writer.Complete();
        return writer.Rows;
    }

    /// <summary>True if no replica has this write or a later one.</summary>
    private static async Task<bool> IsMissingAsync(
        SalvagedWrite write, KvClient connection, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var response = await connection.TryEachServerAsync(KvRequest.Explain(write.Key.Span), timeout, cancellationToken);
        if (!response.IsSuccess) throw AdminQuery.Refusal(response);
        var replicas = AdminQuery.Read<ExplainResponse>(response).Replicas;
        if (replicas.SelectMany(replica => replica.Siblings ?? []).Any(version => version.WrittenAt >= write.WrittenAt)) return false;
        if (replicas.FirstOrDefault(replica => replica is { Role: "owner", State: not ("held" or "nothing") }) is { } silent)
        {
            throw new CliException(
                ExitCode.Unavailable, $"Cannot compare {KvJson.Display(write.Key.Span)}, because {silent.Name} did not respond.",
                "Repeat the command when `akkakv status` shows no problems.");
        }

        return write.Value is not null || replicas.Any(replica => replica.State == "held");
    }

    private static KvRow RowOf(SalvagedWrite write) => new(
        write.Key.ToArray(),
        [new KvVersion(write.Value?.ToArray(), Version: null, write.ContentType.Length > 0 ? write.ContentType : null, write.ExpiresAt)]);
}
