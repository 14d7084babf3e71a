using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Decides whether a store that rejects writes can recover automatically, and describes its state to operators.</summary>
/// <remarks>
/// A full disk, exhausted file descriptors and a failed open cannot affect acknowledged writes, so the store can be reopened. After any
/// other failed write or fsync, the disk's contents are unknown and an operator must decide.
/// </remarks>
internal static class StoreOutage
{
    /// <summary>ENFILE and EMFILE on Unix. .NET reports them in the low 16 bits of HResult.</summary>
    private static readonly int[] DescriptorErrors = [23, 24];

    /// <summary>True if the failed operation may succeed later.</summary>
    public static bool IsTransient(Exception? cause)
    {
        if (DiskSpace.IsFull(cause)) return true;
        for (; cause is not null; cause = cause.InnerException)
        {
            if (cause is FileOpenException || (cause is IOException && DescriptorErrors.Contains(cause.HResult & 0xFFFF))) return true;
        }

        return false;
    }

    /// <summary>Describes the outage and how it will end, in one or two sentences.</summary>
    /// <param name="state">The state of the store.</param>
    /// <param name="directory">The data directory.</param>
    /// <param name="neededBytes">How much free space a node needs before it accepts writes again.</param>
    public static string Describe(StorageState state, string directory, long neededBytes) =>
        $"a store is not accepting writes: {state}. " + NextStep(state.Cause, directory, neededBytes / (1024 * 1024.0));

    private static string NextStep(Exception? cause, string directory, double neededMebibytes)
    {
        if (DiskSpace.IsFull(cause))
            return FormattableString.Invariant($"It will accept writes again when {neededMebibytes:0.#} MiB are free in {directory}");
        return IsTransient(cause) ? "It will be reopened once the cause is resolved" : "Repair the disk, then restart the node";
    }
}
