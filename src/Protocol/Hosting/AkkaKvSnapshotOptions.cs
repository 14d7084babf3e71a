using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// Options for the snapshot store. A null property keeps the value from the HOCON configuration, or its default. See hocon/persistence.conf
/// for details.
/// </summary>
public sealed class AkkaKvSnapshotOptions : SnapshotOptions
{
    /// <summary>Creates options for the actor system's default snapshot store.</summary>
    public AkkaKvSnapshotOptions()
        : this(isDefaultPlugin: true)
    {
    }

    /// <summary>Creates snapshot store options and specifies whether this store is the default plugin.</summary>
    public AkkaKvSnapshotOptions(bool isDefaultPlugin)
        : base(isDefaultPlugin)
    {
    }

    /// <inheritdoc/>
    public override string Identifier { get; set; } = "akkakv";

    /// <summary>The prefix for the keys of snapshots. The default is the prefix of the default journal.</summary>
    public string? KeyPrefix { get; set; }

    /// <inheritdoc cref="AkkaKvJournalOptions.WriteConsistency"/>
    public Consistency? WriteConsistency { get; set; }

    /// <inheritdoc cref="AkkaKvJournalOptions.ReadConsistency"/>
    public Consistency? ReadConsistency { get; set; }

    /// <inheritdoc cref="AkkaKvJournalOptions.RequestTimeout"/>
    public TimeSpan? RequestTimeout { get; set; }

    /// <summary>The timeout for saving or loading a snapshot, including retries. The default is 8 seconds.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>The maximum size of a snapshot, in bytes. The default is 1 MiB.</summary>
    public int? ValueBytes { get; set; }

    /// <summary>The maximum number of snapshots to keep per persistent actor. The default is 16.</summary>
    public int? Snapshots { get; set; }

    /// <summary>The snapshot store's dispatcher.</summary>
    public string? PluginDispatcher { get; set; }

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => AkkaKvPersistence.DefaultConfig().GetConfig(AkkaKvPersistence.SnapshotStoreId);

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb) => base.Build(sb.Append(new HoconText()
        .Add("key-prefix", KeyPrefix)
        .Add("write-consistency", WriteConsistency?.ToString())
        .Add("read-consistency", ReadConsistency?.ToString())
        .Add("request-timeout", RequestTimeout)
        .Add("timeout", Timeout)
        .Add("value-bytes", ValueBytes)
        .Add("snapshots", Snapshots)
        .Add("plugin-dispatcher", PluginDispatcher)));
}
