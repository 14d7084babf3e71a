using Akka.Event;

namespace AkkaKv.Node;

/// <summary>What a node logs before it starts its actors.</summary>
internal static class StartupLog
{
    /// <summary>Logs each store's recovery report, for operators who investigate a crash.</summary>
    public static void LogRecovery(NodeDisk disk, ILoggingAdapter log)
    {
        foreach (var notice in disk.Directory.Notices) log.Warning("{0}", notice);
        for (var index = 0; index < disk.Stores.Length; index++)
        {
            var report = disk.Stores[index].Recovery;
            if (report is { WasClosedCleanly: true, DamagedTables.Count: 0 }) log.Info("Store {0}: {1}", index, report);
            else log.Warning("Store {0}: {1}", index, report);
        }
    }

    /// <summary>Warns about settings that have no effect and ports that are unprotected.</summary>
    public static void LogSettings(NodeSettings settings, int loops, MemoryBudget memory, ILoggingAdapter log)
    {
        foreach (var warning in settings.Warnings) log.Warning("{0}", warning);
        log.Info("Event loops: {0}", loops);
        if (loops < settings.Loops)
        {
            log.Warning(
                "Running {0} of {1} event loops (akkakv.loops), because the data directory has too few stores. " +
                "To use all loops, replace this node with a new one", loops, settings.Loops);
        }

        log.Info("Memory budget: {0}", memory);
        if (memory.Warning is { } excess) log.Warning("{0}", excess);
        foreach (var listener in settings.Security.OpenDoors)
            log.Warning("{0} without TLS (akkakv.security.allow-plaintext). Passwords and data cross the network unencrypted", listener);
        if (settings.Security.AllowsAnonymous)
        {
            log.Warning(
                "UNPROTECTED: {0} is on. Unless the cluster enforces access control, anyone who can reach this node can read and change " +
                "all data", SecuritySettings.AllowAnonymousKey);
        }

        if (settings.CanCutLinks)
            log.Warning("Fault injection is enabled (akkakv.trials.cut-links): this node's links can be cut. Do not use it in production");
    }

    /// <summary>Tells the operator where the node's own admin token is, if it has one.</summary>
    public static void LogToken(GeneratedToken token, NodeSettings settings, ILoggingAdapter log)
    {
        if (token.Failure is { } failure)
        {
            log.Warning("Cannot update {0}: {1}. To administer the cluster, set akkakv.http.admin-token-file", token.FilePath, failure);
        }
        else if (token.Value.Length > 0 && settings.Security.AllowsAnonymous)
        {
            log.Warning("This node's admin token is in {0}. Pass that file to the CLI with --token-file", token.FilePath);
        }
        else if (token.Value.Length > 0)
        {
            log.Warning(
                "This node's admin token is in {0} until the cluster has an administrator. If it has none yet, run " +
                "'akkakv user init root --token-file {0}' against this node", token.FilePath);
        }
    }
}
