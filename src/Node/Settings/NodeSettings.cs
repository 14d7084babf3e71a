using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A node's settings. They are read from HOCON and validated once, at startup, and are immutable.</summary>
public sealed record NodeSettings
{
    private readonly SettingsLayers _layers;
    private readonly AddressSettings _addresses;

    internal NodeSettings(SettingsReader read, SettingsLayers layers)
    {
        _layers = layers;
        Name = ReadName(read);
        DataDirectory = ReadDataDirectory(read);
        DataCenter = ReadLocation(read, "akkakv.node.data-center");
        Rack = ReadLocation(read, "akkakv.node.rack");
        Weight = read.Number("akkakv.node.weight", 1, 1000);

        _addresses = AddressSettings.Read(read);
        HttpHosts = read.Items("akkakv.http.hosts", HostText.Of, "a host name without a scheme or port")
            .ToImmutableHashSet(StringComparer.OrdinalIgnoreCase);
        TrustedProxies = TrustedProxies.Read(read);
        OwnNames = ImmutableHashSet.Create(
            StringComparer.OrdinalIgnoreCase, Name, HttpHost, RemoteHost, PublicHost, Environment.MachineName);
        HttpConnections = read.Number("akkakv.http.max-connections", 1, 1_000_000);
        var untakenBytes = read.BytesOrAutomatic("akkakv.http.untaken-bytes", 8 * 1024 * 1024, 1L << 40);
        UntakenBytes = untakenBytes ?? (128 * 1024 * 1024);
        IsUntakenAutomatic = untakenBytes is null;
        DrainTime = read.Duration("akkakv.http.drain-time", TimeSpan.Zero, TimeSpan.FromSeconds(25));
        CatchUpTime = read.Duration("akkakv.http.catch-up-time", TimeSpan.Zero, TimeSpan.FromMinutes(10));
        Redis = RedisSettings.Read(read, HttpHost);
        var hasProxy = !TrustedProxies.IsEmpty || !HttpHosts.All(HostText.IsLocalHttpHost);
        Security = SecuritySettings.Read(read, _addresses, Redis, hasProxy);
        CanCutLinks = FaultInjectionSettings.ReadCutLinks(read, Security, _addresses);
        Telemetry = TelemetrySettings.Read(read);
        Cluster = ClusterSettings.Read(read);
        ValueBytesLimit = (int)read.Bytes("akkakv.limits.value-bytes", 1, 1024 * 1024);
        SiblingLimits = SiblingLimits.Read(read);
        CollectionPageBytes = (int)read.Bytes("akkakv.trials.collection-page-bytes", 96, 4096);
        MinimumFencingToken = read.LongNumber("akkakv.locks.minimum-token", 1, 1L << 52);
        RequestsInFlight = read.Number("akkakv.limits.requests-in-flight", 1, 1_000_000);
        BytesInFlight = read.Bytes("akkakv.limits.bytes-in-flight", 1024 * 1024, 1L << 40);
        QueueTime = read.Duration("akkakv.limits.queue-time", TimeSpan.FromMilliseconds(5), MaximumTimeout);
        RequestTimeout = read.Duration("akkakv.request.timeout", TimeSpan.FromMilliseconds(10), MaximumTimeout);
        HedgeAfter = read.Duration("akkakv.request.hedge-after", TimeSpan.FromMilliseconds(1), MaximumTimeout);
        FailoverAfter = read.Duration("akkakv.request.failover-after", TimeSpan.FromMilliseconds(50), MaximumTimeout);
        HasSloppyReads = read.Switch("akkakv.request.sloppy-reads");
        Lanes = new LaneSettings
        {
            WindowBytes = (int)read.Bytes("akkakv.lanes.window-bytes", 65536, 64 * 1024 * 1024),
            QueueBytes = (int)read.Bytes("akkakv.lanes.queue-bytes", LaneInbox.MaximumMessageBytes, 1024 * 1024 * 1024),
        };
        LaneHeartbeat = read.Duration("akkakv.lanes.heartbeat-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(10));
        LaneSilence = read.Duration(
            "akkakv.lanes.silence-limit", 2 * LaneHeartbeat, TimeSpan.FromMinutes(1), "akkakv.lanes.heartbeat-interval");
        Liveness = LivenessSettings.Read(read);
        Membership = MembershipSettings.Read(read);
        Transfers = TransferSettings.Read(read);
        Autoscale = AutoscaleSettings.Read(read, Cluster.Replicas);
        Memory = MemorySettings.Read(read, MemorySettings.AvailableBytes);
        Loops = LoopSettings.Read(read, Environment.ProcessorCount, Memory.StoreLimit);
        var blockBytes = read.BytesOrAutomatic("akkakv.storage.block-bytes", 1024, 1024 * 1024);
        BlockBytes = (int)(blockBytes ?? 4096);
        GrowsBlocks = blockBytes is null;
        LastLevelCompression = read.Choice(
            "akkakv.storage.last-level-compression",
            ("none", BlockCompression.None), ("lz4", BlockCompression.Lz4), ("zstd", BlockCompression.Zstd));
        ZstdLevel = read.Number("akkakv.storage.zstd-level", 1, 19);
        Hints = HintSettings.Read(read);
        Watch = WatchSettings.Read(read);
        Repair = RepairSettings.Read(read);
        RepairJobs = RepairJobSettings.Read(read);
        Reclaim = ReclaimSettings.Read(read);
        Disks = DiskSettings.Read(read);
        LogLevel = TelemetrySettings.ReadLogLevel(read);
        _addresses.CheckPorts(read, Telemetry.PrometheusPort, Redis);
        Config = AkkaConfig.Of(layers.Merged);
    }

    /// <summary>The longest timeout that a request may set.</summary>
    internal static TimeSpan MaximumTimeout => RequestLimits.MaximumTimeout;

    /// <summary>This process's environment variables, for <see cref="FromFile"/>.</summary>
    public static IReadOnlyDictionary<string, string> EnvironmentOfThisProcess => EnvironmentSettings.OfThisProcess();

    /// <summary>The node's name, unique in the cluster.</summary>
    public string Name { get; }

    /// <summary>The full path of the data directory.</summary>
    public string DataDirectory { get; }

    /// <summary>The name of the node's data center.</summary>
    internal string DataCenter { get; }

    /// <summary>The name of the node's rack.</summary>
    internal string Rack { get; }

    /// <summary>The node's share of the partitions relative to other nodes.</summary>
    internal int Weight { get; }

    /// <summary>The address on which the node listens for other nodes.</summary>
    internal string RemoteHost => _addresses.RemoteHost;

    /// <summary>The port on which the node listens for other nodes; 0 chooses a free one.</summary>
    internal int RemotePort => _addresses.RemotePort;

    /// <summary>The host name or address that other nodes use to reach this node.</summary>
    internal string PublicHost => _addresses.PublicHost;

    /// <summary>The port that other nodes use to reach this node; 0 for the port on which it listens.</summary>
    internal int PublicPort => _addresses.PublicPort;

    /// <summary>The address on which the node listens for HTTP.</summary>
    internal string HttpHost => _addresses.HttpHost;

    /// <summary>The port on which the node listens for HTTP; 0 chooses a free one.</summary>
    internal int HttpPort => _addresses.HttpPort;

    /// <summary>Additional host names that HTTP clients may use for this node. Web pages from these hosts may modify data.</summary>
    internal ImmutableHashSet<string> HttpHosts { get; }

    /// <summary>The reverse proxies that may report a client's address.</summary>
    internal TrustedProxies TrustedProxies { get; }

    /// <summary>The names and addresses of this node and its machine.</summary>
    internal ImmutableHashSet<string> OwnNames { get; }

    /// <summary>The maximum number of concurrent HTTP connections.</summary>
    internal int HttpConnections { get; }

    /// <summary>The maximum total size, in bytes, of responses that clients have not read yet.</summary>
    internal long UntakenBytes { get; }

    /// <summary>True if unread responses share the node's request memory.</summary>
    internal bool IsUntakenAutomatic { get; }

    /// <summary>How long a stopping node keeps serving while <c>/health/ready</c> reports that it is not ready.</summary>
    internal TimeSpan DrainTime { get; }

    /// <summary>The maximum time that a starting node waits for hinted handoff before it reports ready.</summary>
    internal TimeSpan CatchUpTime { get; }

    /// <summary>The settings of the Redis listener; null if it is off.</summary>
    internal RedisSettings? Redis { get; }

    /// <summary>The address on which the node listens for Redis clients; null if it does not.</summary>
    public (string Host, int Port)? RedisAddress => Redis is null ? null : (Redis.Host, Redis.Port);

    /// <summary>The maximum value size, in bytes.</summary>
    internal int ValueBytesLimit { get; }

    /// <summary>The limits on the number and total size of a key's siblings.</summary>
    internal SiblingLimits SiblingLimits { get; }

    /// <summary>The size above which a page of a collection is split.</summary>
    internal int CollectionPageBytes { get; }

    /// <summary>The lowest fencing token for a new lock holder.</summary>
    internal long MinimumFencingToken { get; }

    /// <summary>The maximum number of concurrent requests.</summary>
    internal int RequestsInFlight { get; }

    /// <summary>The maximum total size, in bytes, of large values in flight.</summary>
    internal long BytesInFlight { get; }

    /// <summary>If even the fastest requests take longer than this, the node lowers its concurrency limit.</summary>
    internal TimeSpan QueueTime { get; }

    /// <summary>The default request timeout.</summary>
    internal TimeSpan RequestTimeout { get; }

    /// <summary>A read is also sent to another replica (a hedged read) if a response takes longer than this.</summary>
    internal TimeSpan HedgeAfter { get; }

    /// <summary>How long a coordinator may be silent, while other nodes respond, before its requests go to the next owner.</summary>
    internal TimeSpan FailoverAfter { get; }

    /// <summary>True if a default read may succeed although fewer than R nodes own the key or have a copy of it.</summary>
    internal bool HasSloppyReads { get; }

    /// <summary>The number of event loop threads that handle requests. Each serves the keys of a subset of the stores.</summary>
    internal int Loops { get; }

    /// <summary>The lane listener's port; 0 chooses a free one.</summary>
    internal int LanePort => _addresses.LanePort;

    /// <summary>The lane port advertised to peers; 0 advertises the listening port.</summary>
    internal int PublicLanePort => _addresses.PublicLanePort;

    /// <summary>The flow control window and queue limit of each lane.</summary>
    internal LaneSettings Lanes { get; }

    /// <summary>The heartbeat interval on a lane.</summary>
    internal TimeSpan LaneHeartbeat { get; }

    /// <summary>A lane closes when the peer has sent nothing for this long.</summary>
    internal TimeSpan LaneSilence { get; }

    /// <summary>Failure detector settings.</summary>
    internal LivenessSettings Liveness { get; }

    /// <summary>Settings for downing nodes and rejoining the Akka cluster.</summary>
    internal MembershipSettings Membership { get; }

    /// <summary>The memory budget of the whole node, in bytes.</summary>
    internal long MemoryBytes => Memory.TotalBytes;

    /// <summary>The memory budget and the overrides for its parts.</summary>
    internal MemorySettings Memory { get; }

    /// <summary>
    /// The size, in bytes, at which a memtable is flushed to an SSTable. Unless it is configured, a node with several stores may use less.
    /// </summary>
    internal int MemtableBytes => new MemoryBudget(this, stores: 1).MemtableBytes;

    /// <summary>The uncompressed size of an SSTable block, in bytes.</summary>
    internal int BlockBytes { get; }

    /// <summary>True if a store writes larger blocks once its indexes and filters threaten to outgrow the cache.</summary>
    internal bool GrowsBlocks { get; }

    /// <summary>
    /// The size, in bytes, of the decompressed block cache that all of the node's stores share. Unless it is configured, this is an upper
    /// bound, because indexes, filters and additional stores use part of it.
    /// </summary>
    internal long BlockCacheBytes => Memory.DataBlockBytes ?? new MemoryBudget(this, stores: 1).CacheBytes;

    /// <summary>The compression used for a store's last level.</summary>
    internal BlockCompression LastLevelCompression { get; }

    /// <summary>The zstd compression level, from 1 to 19.</summary>
    internal int ZstdLevel { get; }

    /// <summary>Disk verification and recovery settings.</summary>
    internal DiskSettings Disks { get; }

    /// <summary>Hinted handoff settings.</summary>
    internal HintSettings Hints { get; }

    /// <summary>The limits of watches.</summary>
    internal WatchSettings Watch { get; }

    /// <summary>Anti-entropy settings.</summary>
    internal RepairSettings Repair { get; }

    /// <summary>Settings for scheduled full repair.</summary>
    internal RepairJobSettings RepairJobs { get; }

    /// <summary>Settings for reclaiming the space of deleted and expired keys.</summary>
    internal ReclaimSettings Reclaim { get; }

    /// <summary>Settings for streaming partitions to this node.</summary>
    internal TransferSettings Transfers { get; }

    /// <summary>Metrics export and log format settings.</summary>
    internal TelemetrySettings Telemetry { get; }

    /// <summary>Autoscaler settings.</summary>
    internal AutoscaleSettings Autoscale { get; }

    /// <summary>Seed nodes and the settings of the cluster's first ring.</summary>
    internal ClusterSettings Cluster { get; }

    /// <summary>TLS and access token settings.</summary>
    internal SecuritySettings Security { get; }

    /// <summary>True if the HTTP API uses TLS.</summary>
    public bool UsesHttps => Security.Http is not null;

    /// <inheritdoc cref="SecuritySettings.IsExposed"/>
    public bool IsExposed => Security.IsExposed;

    /// <inheritdoc cref="SecuritySettings.RequiresLogin"/>
    public bool RequiresLogin => Security.RequiresLogin;

    /// <inheritdoc cref="SecuritySettings.AdminToken"/>
    public string AdminToken => Security.AdminToken;

    /// <summary>The scheme of Akka addresses. Nodes with and without TLS cannot connect to each other.</summary>
    internal string AkkaScheme => Security.Remote is null ? "akka.tcp" : "akka.ssl.tcp";

    /// <summary>True if fault injection may cut this node's links to simulate a network partition (<see cref="CutLinks"/>).</summary>
    internal bool CanCutLinks { get; }

    /// <summary>The minimum log level.</summary>
    internal LogLevel LogLevel { get; }

    /// <summary>Log-ready warnings about settings that have no effect or a surprising one, each with its source location.</summary>
    public ImmutableArray<string> Warnings { get; internal init; } = [];

    /// <summary>The complete configuration, for Akka.</summary>
    internal Config Config { get; }

    /// <summary>Reads settings from HOCON text. Omitted settings take their defaults.</summary>
    /// <exception cref="SettingsException">Settings are invalid. The message lists each error with its line and a fix.</exception>
    public static NodeSettings FromHocon(string hocon) => SettingsLoader.Load(hocon, SettingOrigin.Text, [], null);

    /// <summary>Reads settings from a HOCON file. Omitted settings take their defaults.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="overrides">Settings in the form <c>key=value</c>. They override the file and the environment variables.</param>
    /// <param name="environment">
    /// Environment variables (see <see cref="EnvironmentOfThisProcess"/>). Those that start with <c>AKKAKV__</c> or <c>AKKA__</c> override
    /// the file. If null, no variable overrides the file, and substitutions such as <c>${HOSTNAME}</c> use this process's environment.
    /// </param>
    /// <exception cref="SettingsException">
    /// The file cannot be read, or settings are invalid. The message lists each error with its location and a fix.
    /// </exception>
    public static NodeSettings FromFile(
        string path, IEnumerable<string>? overrides = null, IReadOnlyDictionary<string, string>? environment = null) =>
        SettingsLoader.Load(SettingsFile.Read(path), path, overrides ?? [], environment);

    /// <summary>Reads settings without a file. The parameters are those of <see cref="FromFile"/>.</summary>
    /// <exception cref="SettingsException">Settings are invalid. The message lists each error with its location and a fix.</exception>
    public static NodeSettings FromOverrides(IEnumerable<string> overrides, IReadOnlyDictionary<string, string>? environment = null) =>
        SettingsLoader.Load("", SettingOrigin.Text, overrides, environment);

    /// <summary>Returns the effective value and source of every setting, sorted by key.</summary>
    public ImmutableArray<EffectiveSetting> Effective() => _layers.Effective();

    /// <summary>Names the node. The settings themselves may contain secrets.</summary>
    public override string ToString() => $"The settings of {Name}";

    private static string ReadName(SettingsReader read)
    {
        const string Key = "akkakv.node.name";
        var name = read.Text(Key);
        if (name.Length is 0 or > 63 || !name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_'))
            read.Fail(Key, $"is '{name}'; it must be 1 to 63 letters, digits, '-' or '_'");
        return name;
    }

    private static string ReadDataDirectory(SettingsReader read)
    {
        const string Key = "akkakv.node.data-directory";
        var path = read.Required(Key);
        if (!path.Contains('\0', StringComparison.Ordinal)) return Path.GetFullPath(path);
        read.Fail(Key, "contains a NUL character; it must be a valid path");
        return "";
    }

    // Data center and rack names must be printable, because other nodes and tools display them.
    private static string ReadLocation(SettingsReader read, string key)
    {
        var name = read.Required(key);
        if (!IsPlaceName(name)) read.Fail(key, "contains a control character; it must be plain text");
        return name;
    }

    /// <summary>False if a name contains characters that alter terminal output, such as control or bidirectional characters.</summary>
    internal static bool IsPlaceName(string name) => !name.Any(letter => char.IsControl(letter)
        || char.GetUnicodeCategory(letter)
            is UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
