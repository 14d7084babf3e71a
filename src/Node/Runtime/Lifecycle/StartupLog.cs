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
        {
            log.Warning(
                "UNPROTECTED: {0} without TLS (akkakv.security.allow-plaintext). Anyone who can reach the port can read and change " +
                "all data", listener);
        }

        if (settings.CanCutLinks)
            log.Warning("Fault injection is enabled (akkakv.trials.cut-links): this node's links can be cut. Do not use it in production");
    }
}
