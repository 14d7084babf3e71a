using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// Options for the journal and the read journal. A null property keeps the value from the HOCON configuration, or its default. See
/// hocon/persistence.conf for details.
/// </summary>
public sealed class AkkaKvJournalOptions : JournalOptions
{
    private readonly List<(string Name, Type Type, string? Tag)> _events = [];

    /// <summary>Creates options for the actor system's default journal.</summary>
    public AkkaKvJournalOptions()
        : this(isDefaultPlugin: true)
    {
    }

    /// <summary>Creates journal options and specifies whether this journal is the default plugin.</summary>
    public AkkaKvJournalOptions(bool isDefaultPlugin)
        : base(isDefaultPlugin)
    {
    }

    /// <inheritdoc/>
    public override string Identifier { get; set; } = "akkakv";

    /// <summary>
    /// The prefix for the keys of events and, unless the snapshot store has its own, of snapshots. Its conflict policy must be
    /// <c>siblings</c>. The default is "akka-persistence/".
    /// </summary>
    public string? KeyPrefix { get; set; }

    /// <summary>
    /// The write consistency level. Read and write quorums must overlap. The default is <see cref="Consistency.Quorum"/>.
    /// </summary>
    public Consistency? WriteConsistency { get; set; }

    /// <summary>The read consistency level. The default is <see cref="Consistency.Quorum"/>.</summary>
    public Consistency? ReadConsistency { get; set; }

    /// <summary>The timeout for one attempt. The default is 2 seconds.</summary>
    public TimeSpan? RequestTimeout { get; set; }

    /// <summary>The timeout for a persist or a read, including retries. The default is 8 seconds.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>The maximum size of a row, in bytes. The default is 1 MiB.</summary>
    public int? ValueBytes { get; set; }

    /// <summary>The maximum size of a row that batches several persists, in bytes. The default is 256 KiB.</summary>
    public int? RowBytes { get; set; }

    /// <summary>The maximum number of rows that a replay requests at a time. The default is 64.</summary>
    public int? ReadAhead { get; set; }

    /// <summary>The number of events between updates of the head row, which records the end of the log. The default is 64.</summary>
    public int? HeadInterval { get; set; }

    /// <summary>The maximum number of persistent actors whose write claims are cached in memory. The default is 10,000.</summary>
    public int? Claims { get; set; }

    /// <summary>The journal's dispatcher.</summary>
    public string? PluginDispatcher { get; set; }

    /// <summary>How often a live query polls for new events. The default is 1 second.</summary>
    public TimeSpan? RefreshInterval { get; set; }

    /// <summary>How often a live query polls for new persistence IDs. The default is 30 seconds.</summary>
    public TimeSpan? IdsRefreshInterval { get; set; }

    /// <summary>
    /// True to maintain an index of all events, which <c>AllEvents</c> and <c>CurrentAllEvents</c> require. Every persist then costs as
    /// much as a tagged one. The default is false.
    /// </summary>
    public bool? AllEvents { get; set; }

    /// <summary>
    /// The least time between two trims, which free the index rows of deleted events: from 5 minutes to 30 days, or zero for no automatic
    /// trims. The default is 1 day.
    /// </summary>
    public TimeSpan? TrimInterval { get; set; }

    /// <summary>How often a live <c>AllEvents</c> query looks for events that are not in the index. The default is 10 minutes.</summary>
    public TimeSpan? BackfillInterval { get; set; }

    /// <summary>True to store named types as version 0.1.0 did, with only System.Text.Json's own rules. The default is false.</summary>
    public bool? PlainJson { get; set; }

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => AkkaKvPersistence.DefaultConfig().GetConfig(AkkaKvPersistence.JournalId);

    /// <summary>
    /// Registers a type to be stored as JSON under a stable name, so that the class can be renamed later. Use this for events, snapshots
    /// and messages sent to other nodes.
    /// </summary>
    /// <typeparam name="T">The type to register.</typeparam>
    /// <param name="name">The stored name. It must never change once data has been written.</param>
    /// <param name="tag">A tag to apply to every event of this type, for queries with <see cref="AkkaKvReadJournal"/>.</param>
    /// <exception cref="ArgumentException">The name is empty, or the name or type is already registered.</exception>
    public AkkaKvJournalOptions AddEvent<T>(string name, string? tag = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (_events.Exists(known => known.Name == name))
            throw new ArgumentException($"The name '{name}' is already registered for another type.", nameof(name));
        if (_events.Exists(known => known.Type == typeof(T)))
            throw new ArgumentException($"{typeof(T)} is already registered under another name.", nameof(name));
        _events.Add((UnicodeText.Checked(name, "name"), typeof(T), tag is null ? null : UnicodeText.Checked(tag, "tag")));
        return this;
    }

    /// <summary>The settings that live outside the journal's section: the named types and the read journal.</summary>
    private string SharedHocon()
    {
        var types = new HoconText();
        foreach (var (name, type, tag) in _events)
        {
            types.Add($"{HoconText.Quote(name)}.type", $"{type.FullName}, {type.Assembly.GetName().Name}");
            types.Add($"{HoconText.Quote(name)}.tag", tag);
        }

        var query = new HoconText().Add("refresh-interval", RefreshInterval).Add("ids-refresh-interval", IdsRefreshInterval)
            .Add("backfill-interval", BackfillInterval);
        if (IsDefaultPlugin && PluginId != AkkaKvPersistence.JournalId) query.Add("write-plugin", PluginId);
        return $$"""

            {{new HoconText().Add(NamedTypeSerializer.PlainJsonPath, PlainJson)}}
            {{NamedTypes.Path}} {
            {{types}}}
            {{AkkaKvReadJournal.Identifier}} {
            {{query}}}

            """;
    }

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb) => base.Build(sb.Append(new HoconText()
        .Add("key-prefix", KeyPrefix)
        .Add("write-consistency", WriteConsistency?.ToString())
        .Add("read-consistency", ReadConsistency?.ToString())
        .Add("request-timeout", RequestTimeout)
        .Add("timeout", Timeout)
        .Add("value-bytes", ValueBytes)
        .Add("row-bytes", RowBytes)
        .Add("read-ahead", ReadAhead)
        .Add("head-interval", HeadInterval)
        .Add("claims", Claims)
        .Add("all-events", AllEvents)
        .Add("trim-interval", TrimInterval)
        .Add("plugin-dispatcher", PluginDispatcher))).Append(SharedHocon());
}
