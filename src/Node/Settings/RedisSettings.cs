using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>The settings of the Redis listener. Its TLS settings are in <see cref="SecuritySettings"/>.</summary>
internal sealed record RedisSettings
{
    /// <summary>64 MiB of values, 8 MiB of names, and the overhead of a million arguments.</summary>
    internal const int LargestCommandBytes = 112 * 1024 * 1024;

    /// <summary>The size of a command that every node accepts, unless <c>command-bytes</c> is lower.</summary>
    internal const int GuaranteedCommandBytes = 8 * 1024 * 1024;

    private const int Databases = 16;
    private const string DatabaseNumber = "{db}";
    private const int LongestPrefixBytes = 128;

    /// <summary>The address on which the node listens.</summary>
    public required string Host { get; init; }

    /// <summary>The port on which the node listens; 0 chooses a free one.</summary>
    public required int Port { get; init; }

    /// <summary>The key prefix of each database. No prefix begins with another one.</summary>
    public required ImmutableArray<string> Prefixes { get; init; }

    /// <summary>The maximum number of concurrent connections.</summary>
    public required int Connections { get; init; }

    /// <summary>The maximum size of a command, in bytes.</summary>
    public required int CommandBytes { get; init; }

    /// <summary>The maximum total size, in bytes, of the large commands that are being received or executed.</summary>
    /// <remarks>If the setting is <c>auto</c>, only about the first MiB of each command or transaction counts.</remarks>
    public required long InputBytes { get; init; }

    /// <summary>The maximum total size, in bytes, of replies that clients have not read yet. One client may use a quarter of it.</summary>
    public required long OutputBytes { get; init; }

    /// <summary>How long a client may take to finish a command, to log in, or to resume reading once it is at its output limit.</summary>
    public required TimeSpan ClientTimeout { get; init; }

    /// <summary>The maximum memory for the subscriptions on this node, in bytes. One client may use a quarter of it.</summary>
    public required long SubscriptionBytes { get; init; }

    /// <summary>How long <c>PUBLISH</c> waits for a node that does not respond.</summary>
    public required TimeSpan PublishWait { get; init; }

    /// <summary>The key prefix under which rights to channels are granted.</summary>
    public required string ChannelPrefix { get; init; }

    /// <summary>The maximum number of keys that <c>KEYS</c> examines, and that <c>DBSIZE</c> counts exactly.</summary>
    public required int KeysLimit { get; init; }

    /// <summary>True if a connection's commands on different keys take effect in the order in which they were sent.</summary>
    public bool OrdersPipelines { get; init; } = true;

    /// <summary>The limits of Lua scripts.</summary>
    public required ScriptSettings Scripts { get; init; }

    /// <summary>True if commands share the node's request memory.</summary>
    internal bool IsInputAutomatic { get; init; }

    /// <summary>True if unread replies share the node's request memory.</summary>
    internal bool IsOutputAutomatic { get; init; }

    /// <summary>True if subscriptions count toward the node's request memory.</summary>
    internal bool AreSubscriptionsAutomatic { get; init; }

    /// <summary>Validates the settings even if the listener is off, and then returns null.</summary>
    internal static RedisSettings? Read(SettingsReader read, string httpHost)
    {
        var port = ReadPort(read);
        var commandBytes = read.BytesOrAutomatic("akkakv.redis.command-bytes", 64 * 1024, LargestCommandBytes);
        var inputBytes = read.BytesOrAutomatic("akkakv.redis.input-bytes", 2 * (commandBytes ?? GuaranteedCommandBytes), 1L << 40);
        var outputBytes = read.BytesOrAutomatic("akkakv.redis.output-bytes", 1024 * 1024, 1L << 40);
        var subscriptionBytes = read.BytesOrAutomatic("akkakv.redis.subscription-bytes", 64 * 1024, 1L << 40);
        var settings = new RedisSettings
        {
            Host = read.Text("akkakv.redis.host").Length > 0 ? read.Host("akkakv.redis.host") : httpHost,
            Port = port ?? 0,
            Prefixes = ReadPrefixes(read),
            Connections = read.Number("akkakv.redis.max-connections", 1, 1_000_000),
            CommandBytes = (int)(commandBytes ?? Math.Min((inputBytes ?? long.MaxValue) / 2, LargestCommandBytes)),
            InputBytes = inputBytes ?? (64 * 1024 * 1024),
            IsInputAutomatic = inputBytes is null,
            OutputBytes = outputBytes ?? (128 * 1024 * 1024),
            IsOutputAutomatic = outputBytes is null,
            ClientTimeout = read.Duration("akkakv.redis.client-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
            SubscriptionBytes = subscriptionBytes ?? (64 * 1024 * 1024),
            AreSubscriptionsAutomatic = subscriptionBytes is null,
            PublishWait = read.Duration("akkakv.redis.publish-wait", TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(5)),
            ChannelPrefix = read.Text("akkakv.redis.prefix").Replace(DatabaseNumber, "channels", StringComparison.Ordinal),
            KeysLimit = read.Number("akkakv.redis.keys-limit", 1_000, 10_000_000),
            OrdersPipelines = read.Switch("akkakv.redis.ordered-pipelines"),
            Scripts = ScriptSettings.Read(read),
        };
        return port is null ? null : settings;
    }

    private static int? ReadPort(SettingsReader read)
    {
        const string Key = "akkakv.redis.port";
        var text = read.Text(Key);
        if (text.ToLowerInvariant() is "off" or "false") return null;
        if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port)) return port;
        read.Fail(Key, $"is '{text}'; it must be off or a number from 0 to 65535");
        return null;
    }

    private static ImmutableArray<string> ReadPrefixes(SettingsReader read)
    {
        const string Key = "akkakv.redis.prefix";
        var pattern = read.Text(Key);
        // Without a separator after the number, the keys of database 1 would include those of databases 10 to 15.
        if (pattern.Split(DatabaseNumber) is not [_, [not (>= '0' and <= '9'), ..]])
            read.Fail(Key, $"is '{pattern}'; it must contain {DatabaseNumber} once, followed by a separator, as in \"redis/{{db}}/\"");
        else if (Encoding.UTF8.GetByteCount(pattern) > LongestPrefixBytes)
            read.Fail(Key, $"is too long; it must have at most {LongestPrefixBytes} bytes");
        return [.. Enumerable.Range(0, Databases).Select(
            number => pattern.Replace(DatabaseNumber, number.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal))];
    }
}
