using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Prints every key that an import skips to standard error as it happens, as text or as a line of JSON. Thread-safe.</summary>
internal sealed class SkippedKeyLog(TextWriter error, bool isJson)
{
    private readonly Lock _lock = new();

    public void Add(int database, byte[] key, string reason)
    {
        var line = isJson
            ? JsonOf(database, key, reason)
            : $"Skipped {KvJson.Display(key, KeyLimits.MaximumBytes)} in database {database}: {reason}";
        lock (_lock)
            error.WriteLine(line);
    }

    private static string JsonOf(int database, byte[] key, string reason)
    {
        using var line = new MemoryStream();
        KvJson.Write(line, writer =>
        {
            writer.WriteStartObject();
            writer.WriteNumber("database", database);
            writer.WriteBytes("key", key);
            writer.WriteString("reason", reason);
            writer.WriteEndObject();
        });
        return Encoding.UTF8.GetString(line.ToArray());
    }
}
