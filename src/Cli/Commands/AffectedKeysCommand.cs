using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cluster affected-keys</c>. It prints each page as it arrives, so the list can have any length.</summary>
internal static class AffectedKeysCommand
{
    /// <summary>What <c>cluster recover</c> tells the operator.</summary>
    public const string AfterRecovery =
        "Strong keys may have lost writes, and transactions may be torn. "
        + "Before you start the clients, run `akkakv cluster affected-keys` to list the keys to check.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public static Command Create(Terminal terminal)
    {
        var command = new Command("affected-keys", "List the strong keys to check after a recovery.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for the recovery, and for each page");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var count = 0L;
            AffectedKeysResponse? page = null;
            do
            {
                page = await ReadPageAsync(connection, page?.Cursor, client.TimeoutOf(parsed), terminal.Time, cancellationToken);
                foreach (var key in page.Keys) Print(key, client.IsJson(parsed), terminal);
                count += page.Keys.Count;
            }
            while (page.Cursor is not null);

            terminal.Error.WriteLine(Summary(page, count));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task<AffectedKeysResponse> ReadPageAsync(
        KvClient connection, string? cursor, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        var request = KvRequest.Admin(cursor is null ? "affected-keys" : $"affected-keys?cursor={cursor}");
        var started = time.GetTimestamp();
        while (true)
        {
            var response = await connection.TryEachServerAsync(request, timeout, cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var page = AdminQuery.Read<AffectedKeysResponse>(response);
            if (!page.Pending) return page;
            if (time.GetElapsedTime(started) >= timeout)
            {
                throw new CliException(
                    ExitCode.Unavailable, "The keys cannot be listed until the recovery has finished.",
                    "Run `akkakv cluster moves` to see its progress, and repeat this command when it reports done.");
            }

            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    private static void Print(AffectedKey key, bool isJson, Terminal terminal)
    {
        if (isJson)
        {
            terminal.WriteJsonLine(json => JsonSerializer.Serialize(json, key, ApiJson.TypeInfo<AffectedKey>()));
            return;
        }

        var bytes = key.Key is { } text ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String(key.Key64 ?? "");
        terminal.WriteLine($"{key.Risk}\t{FieldText.Of(bytes)}");
    }

    private static string Summary(AffectedKeysResponse last, long count) => last.LostShare == 0
        ? "No recovery of this cluster has lost acknowledged writes of strong keys."
        : string.Create(
            CultureInfo.InvariantCulture,
            $"Keys to check: {count:N0}. Writes may have been lost in {100 * last.LostShare:0.#}% of the key space. "
            + $"Keys that have no value now are not listed, although they may have lost one.");
}
