namespace AkkaKv.Cluster.Tests;

/// <summary>Every application runs through every procedure. To add either one, write its class and add a row here.</summary>
internal static class ProcedureTable
{
    public static readonly Dictionary<string, Func<Application>> Applications = new()
    {
        ["journal"] = () => new JournalApplication(),
        ["truncated-journal"] = () => new TruncatedJournalApplication(),
        ["small-collections"] = () => new CollectionApplication(database: 0, elementsPerStep: 1, keptSteps: 2),
        ["paged-collections"] = () => new CollectionApplication(database: 1, elementsPerStep: 8, keptSteps: 5),
        ["lock"] = () => new LockApplication(),
        ["counter"] = () => new CounterApplication(),
        ["transaction"] = () => new TransactionApplication(),
        ["receipt"] = () => new ReceiptApplication(),
        ["cache"] = () => new CacheApplication(),
    };

    public static readonly Dictionary<string, Procedure> Procedures = new()
    {
        ["restore-new-cluster"] = new RestoreIntoNewCluster { TargetNodes = 3 },
        ["restore-incremental"] = new RestoreIntoNewCluster { IsIncremental = true },
        ["restore-encrypted"] = new RestoreIntoNewCluster { IsIncremental = true, IsEncrypted = true },
        ["restore-prefix"] = new RestoreByPrefix(),
        ["restore-at"] = new RestoreAtTime(),
        ["restore-overwrite"] = new RestoreOverExistingKeys(),
        ["restore-missing-after-deletion"] = new RestoreDeletedKeys(),
        ["restore-missing-while-writing"] = new RestoreWhileWriting(),
        ["export-stopped"] = new ExportAndImport(),
        ["export-live"] = new ExportAndImport { IsLive = true },
        ["rule-strong"] = new ChangeOrdinaryKeys("strong"),
        ["rule-last-write-wins"] = new ChangeOrdinaryKeys("last-write-wins"),
        ["rule-keep-concurrent"] = new ChangeOrdinaryKeys("keep-concurrent"),
        ["rule-ordinary"] = new MakeKeysOrdinary(),
        ["delete-prefix"] = new DeleteByPrefix(),
        ["resize-join"] = new JoinNode(),
        ["resize-leave"] = new ChangeRing("leave n3") { Nodes = 4, RemainingNodes = 3 },
        ["resize-partitions"] = new ChangeRing("partitions 32", "partitions 8") { Nodes = 4, RemainingNodes = 4 },
        ["resize-replicas"] = new ChangeRing("replicas 2", "replicas 3"),
        ["recover-lost"] = new RecoverLostMajority(),
        ["recover-restored"] = new RecoverDataDirectories(),
    };

    /// <summary>The procedures that CI runs. The soak tests run all of them.</summary>
    public static readonly string[] Sample = ["restore-encrypted"];
}
