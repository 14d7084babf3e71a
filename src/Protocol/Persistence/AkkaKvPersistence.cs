using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>
/// The Akka.Persistence plugins for AkkaKv: the journal <c>akka.persistence.journal.akkakv</c> and the snapshot store
/// <c>akka.persistence.snapshot-store.akkakv</c>. See docs/guide/persistence.md.
/// </summary>
/// <example>
/// <code>
/// builder.AddHocon(AkkaKvPersistence.ConfigFor("10.0.0.1:4053", "10.0.0.2:4053"), HoconAddMode.Prepend)
/// </code>
/// </example>
public sealed class AkkaKvPersistence : IExtension
{
    /// <summary>The journal's plugin ID.</summary>
    public const string JournalId = "akka.persistence.journal.akkakv";

    /// <summary>The snapshot store's plugin ID.</summary>
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.akkakv";

    private readonly ExtendedActorSystem _system;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, IKeyValueStore> _stores = new(StringComparer.Ordinal);

    private AkkaKvPersistence(ExtendedActorSystem system)
    {
        _system = system;
        Types = NamedTypes.From(system.Settings.Config);
        system.Settings.InjectTopLevelFallback(Types.Bindings());
        var stopped = new CancellationTokenSource();
        system.WhenTerminated.ContinueWith(_ => stopped.Cancel(), TaskScheduler.Default);
        Stopped = stopped.Token;
    }

    /// <summary>Signaled when the actor system has terminated.</summary>
    internal CancellationToken Stopped { get; }

    /// <summary>The application's types that are stored by name.</summary>
    internal NamedTypes Types { get; }

    /// <summary>Returns the reference configuration with all defaults. It does not make AkkaKv the default plugin.</summary>
    public static Config DefaultConfig() =>
        ConfigurationFactory.FromResource("AkkaKv.Protocol.persistence.conf", typeof(AkkaKvPersistence).Assembly);

    /// <summary>Returns a configuration that makes AkkaKv the default journal and snapshot store.</summary>
    /// <param name="contacts">
    /// Node addresses in host:port form, using the Akka port. Omit them if you supply a client through
    /// <see cref="AkkaKvPersistenceSetup"/>.
    /// </param>
    public static Config ConfigFor(params string[] contacts) => ConfigurationFactory.ParseString($$"""
        akka.persistence {
          journal.plugin = "{{JournalId}}"
          snapshot-store.plugin = "{{SnapshotStoreId}}"
          akkakv.contacts = [{{string.Join(", ", contacts.Select(contact => $"\"{contact}\""))}}]
        }
        """).WithFallback(DefaultConfig());

    /// <summary>The extension that the journals and snapshot stores of an actor system share.</summary>
    internal static AkkaKvPersistence Of(ActorSystem system) => (AkkaKvPersistence)system.RegisterExtension(Provider.Instance);

    /// <summary>The store that a plugin's settings select. Plugins with the same contacts share a client.</summary>
    internal IKeyValueStore StoreFor(PersistenceSettings settings)
    {
        if (settings.Router.Length > 0) return RouterAt(settings.Router);
        if (_system.Settings.Setup.Get<AkkaKvPersistenceSetup>() is { HasValue: true, Value: var setup }) return setup.Store;
        if (settings.Contacts.IsEmpty)
        {
            return AkkaKvHostingExtensions.FindClient(_system, serviceKey: null) is { } hosted
                ? new ClientStore(hosted)
                : throw new ConfigurationException(
                    "The AkkaKv persistence plugin has no cluster connection. Call services.AddAkkaKvClient(...) or list nodes in "
                    + "akka.persistence.akkakv.contacts. Inside a node, set akka.persistence.akkakv.router.");
        }

        lock (_lock)
        {
            var name = $"{string.Join(',', settings.Contacts)};{settings.ClusterId}";
            if (_stores.TryGetValue(name, out var store)) return store;
            var isRemote = _system.Provider is Akka.Remote.IRemoteActorRefProvider;
            var options = new AkkaKvClientOptions { ClusterId = settings.ClusterId };
            var client = isRemote
                ? AkkaKvClient.Create(_system, settings.Contacts, options)
                : AkkaKvClient.Connect(settings.Contacts, options);
            if (!isRemote) _system.RegisterOnTermination(() => client.DisposeAsync().AsTask().GetAwaiter().GetResult());
            return _stores[name] = new ClientStore(client);
        }
    }

    /// <summary>Shared by all plugins, so that only one of them polls the node for readiness.</summary>
    private IKeyValueStore RouterAt(string path)
    {
        lock (_lock)
        {
            if (!_stores.TryGetValue(path, out var store)) _stores[path] = store = new RouterStore(_system, path);
            return store;
        }
    }

    private sealed class Provider : ExtensionIdProvider<AkkaKvPersistence>
    {
        public static Provider Instance { get; } = new();

        public override AkkaKvPersistence CreateExtension(ExtendedActorSystem system) => new(system);
    }
}

/// <summary>Passes an existing client to the persistence plugins. The client is not disposed with the actor system.</summary>
public sealed class AkkaKvPersistenceSetup : Setup
{
    /// <summary>Creates a setup that uses the given client.</summary>
    public AkkaKvPersistenceSetup(IAkkaKvClient client)
        : this(new ClientStore(client))
    {
    }

    internal AkkaKvPersistenceSetup(IKeyValueStore store) => Store = store;

    internal IKeyValueStore Store { get; }
}
