using System.Net;
namespace AkkaKv.Cli;

/// <summary>Prints the result of a put or delete.</summary>
internal static class WriteReport
{
    public const string RemoteWarning =
        "Another data center stored this write, because the local owners could not. Local reads may miss it for now.";

    /// <param name="response">The server's response.</param>
    /// <param name="conditions">The conditions of the write.</param>
    /// <param name="terminal">The streams of the process.</param>
    /// <param name="isJson">Whether to print JSON.</param>
    /// <param name="key">The key, if the command writes several.</param>
    /// <exception cref="CliException">The write failed.</exception>
    public static void Print(KvResponse response, WriteConditions conditions, Terminal terminal, bool isJson, byte[]? key = null)
    {
        if (!response.IsSuccess)
        {
            var exists = response.Status == HttpStatusCode.PreconditionFailed && conditions is { Absent: true, Match: null };
            throw response.ToException(exists ? "The key already exists." : null);
        }

        if (isJson)
        {
            PrintJson(response, terminal, key);
            return;
        }

        var prefix = key is null ? "" : FieldText.Of(key) + "\t";
        terminal.WriteLine(prefix + (response.Version is null ? "OK" : "OK  version " + response.Version));
        if (response.UnseenReplaced > 0)
        {
            terminal.Error.WriteLine($"replaced {response.UnseenReplaced} concurrent versions that this write had not seen; "
                + "use --context to replace only the versions you have read");
        }

        if (response.Siblings > 0)
            terminal.Error.WriteLine($"the key now has {response.Siblings} concurrent versions; use get to read and merge them");
        if (response.IsRemote)
            terminal.Warn(RemoteWarning);
    }

    private static void PrintJson(KvResponse response, Terminal terminal, byte[]? key) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        if (key is not null)
            writer.WriteBytes("key", key);
        writer.WriteBoolean("ok", true);
        if (response.Version is not null)
            writer.WriteString("version", response.Version);
        if (response.UnseenReplaced > 0)
            writer.WriteNumber("unseenReplaced", response.UnseenReplaced);
        if (response.Siblings > 0)
            writer.WriteNumber("siblingCount", response.Siblings);
        response.WriteTokens(writer);
        writer.WriteEndObject();
    });
}
