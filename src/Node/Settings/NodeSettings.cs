using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The settings of a node. They are read once at the start from HOCON and the embedded reference, checked, and never change.
/// </summary>
public sealed record NodeSettings
{
    private readonly SettingsLayers _layers;
    private readonly AddressSettings _addresses;

    internal NodeSettings(SettingsReader read, SettingsLayers layers)
    {
        _layers = layers;
        Name = ReadName(read);
        DataDirectory = Path.GetFullPath(read.Required("akkakv.node.data-directory"));
        DataCenter = ReadPlace(read, "akkakv.node.data-center");
        Rack = ReadPlace(read, "akkakv.node.rack");
        Weight = read.Number("akkakv.node.weight", 1, 1000);

        _addresses = AddressSettings.Read(read);
        HttpHosts = read.Items("akkakv.http.hosts", HostText.Of, "the name of a host, without scheme and port").ToImmutableHashSet(StringComparer.OrdinalIgnoreCase);
        OwnNames = ImmutableHashSet.Create(StringComparer.OrdinalIgnoreCase, Name, HttpHost, RemoteHost, PublicHost, Environment.MachineName);
        HttpConnections = read.Number("akkakv.http.max-connections", 1, 1_000_000);
        UntakenBytes = read.Bytes("akkakv.http.untaken-bytes", 8 * 1024 * 1024, 1L << 40);
        DrainTime = read.Duration("akkakv.http.drain-time", TimeSpan.Zero, TimeSpan.FromSeconds(25));
        CatchUpTime = read.Duration("akkakv.http.catch-up-time", TimeSpan.Zero, TimeSpan.FromMinutes(10));
        Security = SecuritySettings.Read(read, _addresses);
        CanCutLinks = FaultInjectionSettings.ReadCutLinks(read, Security, _addresses);
        Telemetry = TelemetrySettings.Read(read);
        Cluster = ClusterSettings.Read(read);
        ValueBytesLimit = (int)read.Bytes("akkakv.limits.value-bytes", 1, 1024 * 1024);
        SiblingLimits = SiblingLimits.Read(read);
        MinimumFencingToken = read.LongNumber("akkakv.locks.minimum-token", 1, 1L << 52);
        RequestsInFlight = read.Number("akkakv.limits.requests-in-flight", 1, 1_000_000);
        BytesInFlight = read.Bytes("akkakv.limits.bytes-in-flight", 1024 * 1024, 1L << 40);
        QueueTime = read.Duration("akkakv.limits.queue-time", TimeSpan.FromMilliseconds(5), MaximumTimeout);
        RequestTimeout = read.Duration("akkakv.request.timeout", TimeSpan.FromMilliseconds(10), MaximumTimeout);
        HedgeAfter = read.Duration("akkakv.request.hedge-after", TimeSpan.FromMilliseconds(1), MaximumTimeout);
        Loops = read.Number("akkakv.loops", 1, 16);
        Lanes = new LaneSettings
        {
            WindowBytes = (int)read.Bytes("akkakv.lanes.window-bytes", 65536, 64 * 1024 * 1024),
            QueueBytes = (int)read.Bytes("akkakv.lanes.queue-bytes", LaneInbox.MaximumMessageBytes, 1024 * 1024 * 1024),
        };
        LaneHeartbeat = read.Duration("akkakv.lanes.heartbeat-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(10));
        LaneSilence = read.Duration("akkakv.lanes.silence-limit", 2 * LaneHeartbeat, TimeSpan.FromMinutes(1), "akkakv.lanes.heartbeat-interval");
        Liveness = LivenessSettings.Read(read);
        Membership = MembershipSettings.Read(read);
        Transfers = TransferSettings.Read(read);
        Autoscale = AutoscaleSettings.Read(read, Cluster.Replicas);
        MemtableBytes = (int)read.Bytes("akkakv.storage.memtable-bytes", 64 * 1024, 1024 * 1024 * 1024);
        BlockBytes = (int)read.Bytes("akkakv.storage.block-bytes", 1024, 1024 * 1024);
        BlockCacheBytes = read.Bytes("akkakv.storage.cache-bytes", 0, 1L << 40);
        LastLevelCompression = read.Choice(
            "akkakv.storage.last-level-compression", ("none", BlockCompression.None), ("lz4", BlockCompression.Lz4), ("zstd", BlockCompression.Zstd));
        ZstdLevel = read.Number("akkakv.storage.zstd-level", 1, 19);
        Hints = HintSettings.Read(read);
        Repair = RepairSettings.Read(read);
        RepairJobs = RepairJobSettings.Read(read);
        Disks = DiskSettings.Read(read);
        LogLevel = TelemetrySettings.ReadLogLevel(read);
        _addresses.CheckPorts(read, Telemetry.PrometheusPort);
        Config = AkkaConfig.Of(layers.Merged);
    }

    /// <summary>The longest timeout that a request may set.</summary>
    public static TimeSpan MaximumTimeout => RequestLimits.MaximumTimeout;

    /// <summary>This process's environment variables, for <see cref="FromFile"/>.</summary>
    public static IReadOnlyDictionary<string, string> EnvironmentOfThisProcess => EnvironmentSettings.OfThisProcess();

    /// <summary>The node's name, unique in the cluster.</summary>
    public string Name { get; }

    /// <summary>The full path of the data directory.</summary>
    public string DataDirectory { get; }

    /// <summary>The name of the node's data centre.</summary>
    public string DataCenter { get; }

    /// <summary>The name of the node's rack.</summary>
    public string Rack { get; }

    /// <summary>The node's share of the partitions relative to other nodes.</summary>
    public int Weight { get; }

    /// <summary>The address on which the node listens for other nodes.</summary>
    public string RemoteHost => _addresses.RemoteHost;

    /// <summary>The port on which the node listens for other nodes; 0 chooses a free one.</summary>
    public int RemotePort => _addresses.RemotePort;

    /// <summary>The host name or address that other nodes use to reach this node.</summary>
    public string PublicHost => _addresses.PublicHost;

    /// <summary>The port that other nodes use to reach this node; 0 for the port on which it listens.</summary>
    public int PublicPort => _addresses.PublicPort;

    /// <summary>The address on which the node listens for HTTP.</summary>
    public string HttpHost => _addresses.HttpHost;

    /// <summary>The port on which the node listens for HTTP; 0 chooses a free one.</summary>
    public int HttpPort => _addresses.HttpPort;

    /// <summary>
    /// More host names under which clients on this machine may send HTTP requests, and whose web pages may change data through the node.
    /// </summary>
    public ImmutableHashSet<string> HttpHosts { get; }

    /// <summary>The names and addresses of this node and its machine.</summary>
    internal ImmutableHashSet<string> OwnNames { get; }

    /// <summary>The limit for open connections of HTTP clients.</summary>
    public int HttpConnections { get; }

    /// <summary>The limit for responses, in bytes, that clients have not received yet, over all clients.</summary>
    public long UntakenBytes { get; }

    /// <summary>How long a node that was told to stop keeps serving while <c>/health/ready</c> reports that it is not ready.</summary>
    public TimeSpan DrainTime { get; }

    /// <summary>How long at most a started node reports that it is not ready because other members still hold hints for it.</summary>
    public TimeSpan CatchUpTime { get; }

    /// <summary>The limit for a value, in bytes.</summary>
    public int ValueBytesLimit { get; }

    /// <summary>The limits for the number and the size of a key's siblings.</summary>
    internal SiblingLimits SiblingLimits { get; }

    /// <summary>The lowest fencing token for a new lock holder.</summary>
    internal long MinimumFencingToken { get; }

    /// <summary>The limit for concurrent requests.</summary>
    public int RequestsInFlight { get; }

    /// <summary>The limit for the bytes of concurrent requests with large values.</summary>
    public long BytesInFlight { get; }

    /// <summary>If even the fastest requests take longer than this, the node accepts fewer requests at a time.</summary>
    public TimeSpan QueueTime { get; }

    /// <summary>The timeout of requests that do not set one.</summary>
    public TimeSpan RequestTimeout { get; }

    /// <summary>A read asks another owner if a response takes longer than this.</summary>
    public TimeSpan HedgeAfter { get; }

    /// <summary>The number of event loops: threads that handle requests. Each serves the keys of some of the stores.</summary>
    public int Loops { get; }

    /// <summary>True if lanes use TCP connections of their own; false if they use Akka messages.</summary>
    public bool HasLaneDoor => _addresses.HasLaneDoor;

    /// <summary>The port on which the node listens for the connections of lanes; 0 chooses a free one.</summary>
    public int LanePort => _addresses.LanePort;

    /// <summary>The port that other nodes use for the connections of lanes; 0 for the port on which this node listens.</summary>
    public int PublicLanePort => _addresses.PublicLanePort;

    /// <summary>The limits of the lanes' queues.</summary>
    public LaneSettings Lanes { get; }

    /// <summary>The interval of the heartbeats on a lane.</summary>
    public TimeSpan LaneHeartbeat { get; }

    /// <summary>A lane closes when the peer has sent nothing for this long.</summary>
    public TimeSpan LaneSilence { get; }

    /// <summary>When a member is suspected, and when it is trusted again.</summary>
    public LivenessSettings Liveness { get; }

    /// <summary>When a node is removed from the Akka cluster, and how it joins again.</summary>
    public MembershipSettings Membership { get; }

    /// <summary>The size in bytes at which a memtable is written to a table.</summary>
    public int MemtableBytes { get; }

    /// <summary>The size of a table's blocks in bytes, before compression.</summary>
    public int BlockBytes { get; }

    /// <summary>The size in bytes of the cache for decompressed blocks, shared by all stores of the node.</summary>
    public long BlockCacheBytes { get; }

    /// <summary>The compression of a store's last level.</summary>
    public BlockCompression LastLevelCompression { get; }

    /// <summary>The compression level of zstd, 1 to 19.</summary>
    public int ZstdLevel { get; }

    /// <summary>How the node verifies and repairs its stores.</summary>
    public DiskSettings Disks { get; }

    /// <summary>How the node keeps hints for other nodes and hands them off.</summary>
    public HintSettings Hints { get; }

    /// <summary>How the node compares its records with those of other owners.</summary>
    public RepairSettings Repair { get; }

    /// <summary>How repair jobs are scheduled.</summary>
    public RepairJobSettings RepairJobs { get; }

    /// <summary>How the node pulls the rows of partitions that move to it.</summary>
    public TransferSettings Transfers { get; }

    /// <summary>How the node publishes its metrics and logs.</summary>
    public TelemetrySettings Telemetry { get; }

    /// <summary>When the autoscaler adds or removes nodes.</summary>
    public AutoscaleSettings Autoscale { get; }

    /// <summary>How the cluster forms its first ring.</summary>
    public ClusterSettings Cluster { get; }

    /// <summary>Which nodes, clients and administrators the node accepts.</summary>
    public SecuritySettings Security { get; }

    /// <summary>The scheme of the nodes' Akka addresses. A node with TLS and one without cannot connect.</summary>
    internal string AkkaScheme => Security.Remote is null ? "akka.tcp" : "akka.ssl.tcp";

    /// <summary>True if the node's links to other nodes may be cut, to see what a broken network does (<see cref="CutLinks"/>).</summary>
    internal bool CanCutLinks { get; }

    /// <summary>The lowest level of messages that are logged.</summary>
    public LogLevel LogLevel { get; }

    /// <summary>Log-ready warnings about settings that have no effect or a surprising one, each with its source location.</summary>
    public ImmutableArray<string> Warnings { get; internal init; } = [];

    /// <summary>The complete configuration, for Akka.</summary>
    internal Config Config { get; }

    /// <summary>Reads settings from text and the reference.</summary>
    /// <exception cref="SettingsException">Settings are wrong. The message names all of them, each with its line and what to write instead.</exception>
    public static NodeSettings FromHocon(string hocon) => SettingsLoader.Load(hocon, SettingOrigin.Text, [], null);

    /// <summary>Reads settings from a file and the reference.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="overrides">Texts of the form <c>key=value</c>. They override the file and the environment variables.</param>
    /// <param name="environment">
    /// Environment variables (see <see cref="EnvironmentOfThisProcess"/>). Those that begin with <c>AKKAKV__</c> or <c>AKKA__</c> override
    /// the file. Null for none; references such as <c>${HOSTNAME}</c> then take the variables of this process.
    /// </param>
    /// <exception cref="SettingsException">
    /// The file cannot be read, or settings are wrong. The message names all of them, each with its place and what to write instead.
    /// </exception>
    public static NodeSettings FromFile(string path, IEnumerable<string>? overrides = null, IReadOnlyDictionary<string, string>? environment = null) =>
        SettingsLoader.Load(SettingsFile.Read(path), path, overrides ?? [], environment);

    /// <summary>Returns the effective value and source of every setting, sorted by key.</summary>
    public ImmutableArray<EffectiveSetting> Effective() => _layers.Effective();

    private static string ReadName(SettingsReader read)
    {
        const string Key = "akkakv.node.name";
        var name = read.Text(Key);
        if (name.Length is 0 or > 63 || !name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_'))
            read.Fail(Key, $"is '{name}'; it must be 1 to 63 letters, digits, '-' or '_'");
        return name;
    }

    // Reads the name of a data centre or a rack. Other nodes and tools print it.
    private static string ReadPlace(SettingsReader read, string key)
    {
        var name = read.Required(key);
        if (!IsPlaceName(name)) read.Fail(key, "holds a control character; it must be plain text");
        return name;
    }

    /// <summary>
    /// False if a name has characters that a terminal does not show as they are: control characters, and those that change the direction of
    /// text.
    /// </summary>
    internal static bool IsPlaceName(string name) => !name.Any(letter => char.IsControl(letter)
        || char.GetUnicodeCategory(letter) is UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
