namespace AkkaKv.Node;

/// <summary>Reports a restore that has begun and not ended. A node cannot tell whether its command is still running. Pure.</summary>
internal static class RestoreFindings
{
    /// <summary>The finding omits the prefix, because users without rights to those keys can read the status.</summary>
    public static IEnumerable<Finding> Of(ClusterView view)
    {
        if (view.UnfinishedRestore is not { } restore) yield break;
        var percent = (int)(((UInt128)restore.Position * 100) >> 64);
        yield return new Finding(
            "restore-unfinished", "", $"The restore of backup {restore.BackupId} is unfinished ({percent}% done), so keys may be missing.",
            "If it is no longer running, repeat the command with that backup's --id, or end it with 'akkakv backup restore --abort'.")
        {
            Since = restore.StartedAt,
        };
    }
}
