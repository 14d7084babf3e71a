using System.Net;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>Prints the result of a put or delete.</summary>
internal static class WriteReport
{
    /// <param name="answer">The server's response.</param>
    /// <param name="conditions">The conditions of the write.</param>
    /// <param name="terminal">The streams of the process.</param>
    /// <param name="isJson">Whether to print JSON.</param>
    /// <param name="key">The key, if the command writes several.</param>
    /// <exception cref="CliException">The write failed.</exception>
    public static void Print(KvResponse answer, WriteConditions conditions, Terminal terminal, bool isJson, byte[]? key = null)
    {
        if (!answer.IsSuccess)
        {
            var exists = answer.Status == HttpStatusCode.PreconditionFailed && conditions is { Absent: true, Match: null };
            throw answer.ToException(exists ? "The key already exists." : null);
        }

        if (isJson)
        {
            PrintJson(answer, terminal, key);
            return;
        }

        var prefix = key is null ? "" : KvJson.IsPrintable(key) ? Encoding.UTF8.GetString(key) + "\t" : Convert.ToBase64String(key) + "\t";
        terminal.WriteLine(prefix + (answer.Version is null ? "OK" : "OK  version " + answer.Version));
        if (answer.UnseenReplaced > 0)
        {
            terminal.Error.WriteLine($"replaced {answer.UnseenReplaced} concurrent versions that this write had not seen; "
                + "use --context to replace only the versions you have read");
        }
    }

    private static void PrintJson(KvResponse answer, Terminal terminal, byte[]? key) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        if (key is not null)
            writer.WriteBytes("key", key);
        writer.WriteBoolean("ok", true);
        if (answer.Version is not null)
            writer.WriteString("version", answer.Version);
        if (answer.UnseenReplaced > 0)
            writer.WriteNumber("unseenReplaced", answer.UnseenReplaced);
        answer.WriteTokens(writer);
        writer.WriteEndObject();
    });
}
