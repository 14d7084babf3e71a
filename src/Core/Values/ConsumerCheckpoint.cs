using System.Buffers;
using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>The keys in which the consumers of feeds keep their state. They must be strong.</summary>
internal static class ConsumerKeys
{
    public const string Prefix = "akkakv-consumers/";

    private const string Checkpoints = "checkpoint";

    public static string WorkersOf(string consumer) => $"{Prefix}{consumer}/workers";

    public static string LockOf(string consumer, int range) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{consumer}/lock/{range}");

    public static string CheckpointOf(string consumer, int range) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{consumer}/{Checkpoints}/{range}");

    public static bool Contains(ReadOnlySpan<byte> key) => key.StartsWith("akkakv-consumers/"u8);

    /// <summary>The consumer that a checkpoint's key belongs to; null for any other key.</summary>
    public static string? ConsumerOf(string key) =>
        key.StartsWith(Prefix, StringComparison.Ordinal) && key.Split('/') is [_, var consumer, Checkpoints, _] ? consumer : null;
}

/// <summary>How far a consumer has processed one range of tokens. It is stored as JSON.</summary>
/// <param name="Prefix">The prefix that the consumer processes.</param>
/// <param name="Ranges">The number of ranges that the consumer has.</param>
/// <param name="Owner">The last worker that has held the range's lock. No other may update the checkpoint. Empty for none.</param>
internal sealed record ConsumerCheckpoint(string Prefix, int Ranges, Guid Owner)
{
    /// <summary>The resume token; empty if the range has not started, or needs a reset.</summary>
    public string Token { get; init; } = "";

    /// <summary>True if the handler may have keys that no token accounts for.</summary>
    public bool NeedsReset { get; init; }

    /// <summary>Since when the handler has lacked the range's existing keys, in Unix seconds; null once it has caught up.</summary>
    public long? WaitingSince { get; init; }

    /// <summary>True if the range has no position yet, and its handler has received no key.</summary>
    public bool IsNew => Token.Length == 0 && !NeedsReset;

    /// <summary>Returns null if the value is not a checkpoint.</summary>
    public static ConsumerCheckpoint? Decode(ReadOnlyMemory<byte> value)
    {
        try
        {
            using var document = JsonDocument.Parse(value);
            var json = document.RootElement;
            var prefix = json.GetProperty("prefix").GetString() ?? "";
            return new ConsumerCheckpoint(prefix, json.GetProperty("ranges").GetInt32(), json.GetProperty("owner").GetGuid())
            {
                Token = json.GetProperty("token").GetString() ?? "",
                NeedsReset = json.GetProperty("needsReset").GetBoolean(),
                WaitingSince = json.TryGetProperty("waitingSince", out var since) ? since.GetInt64() : null,
            };
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    public byte[] Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("prefix", Prefix);
            json.WriteNumber("ranges", Ranges);
            json.WriteString("owner", Owner);
            json.WriteString("token", Token);
            json.WriteBoolean("needsReset", NeedsReset);
            if (WaitingSince is { } since) json.WriteNumber("waitingSince", since);
            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }
}
