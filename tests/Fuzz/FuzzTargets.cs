namespace AkkaKv.Fuzz;

/// <summary>All targets by name. They are created on demand, because instrumented code cannot run until AFL++ is attached.</summary>
internal static class FuzzTargets
{
    private static readonly OrderedDictionary<string, Func<FuzzTarget>> All = new()
    {
        ["message"] = () => new MessageTarget(),
        ["lane"] = () => new LaneTarget(),
        ["batch"] = () => new BatchTarget(),
        ["stream"] = () => new StreamTarget(),
        ["control"] = () => new ControlTarget(),
        ["repair"] = () => new RepairTarget(),
        ["ring"] = () => new RingTarget(),
        ["context"] = () => new ContextTarget(),
        ["record"] = () => new RecordTarget(),
        ["register"] = () => new RegisterTarget(),
        ["table"] = () => new TableTarget(),
        ["commit-log"] = () => new StoreFileTarget(Storage.FileKind.Log),
        ["store-manifest"] = () => new StoreFileTarget(Storage.FileKind.Manifest),
        ["settings"] = () => new SettingsTarget(),
        ["backup-manifest"] = () => new BackupManifestTarget(),
        ["backup-data"] = () => new BackupDataTarget(),
        ["restore"] = () => new RestoreTarget(),
        ["resp"] = () => new RespTarget(),
        ["redis-commands"] = () => new KeyCommandTarget(),
        ["collection-parts"] = () => new CollectionPartTarget(),
        ["field-path"] = () => new FieldPathTarget(),
        ["field-reader"] = () => new FieldReaderTarget(),
        ["field-entries"] = () => new FieldEntriesTarget(),
        ["index-terms"] = () => new IndexTermTarget(),
        ["term-range"] = () => new TermRangeTarget(),
    };

    public static IEnumerable<string> Names => All.Keys;

    /// <summary>Returns the name if it is a target's.</summary>
    public static string Find(string name) =>
        All.ContainsKey(name) ? name : throw new FuzzSetupException($"Unknown target '{name}'. The targets are {string.Join(", ", Names)}.");

    public static FuzzTarget Create(string name) => All[name]();
}
