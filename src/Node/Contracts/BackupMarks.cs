namespace AkkaKv.Node;

/// <summary>The names of the latest backup of each chain, which the cluster stores after that backup's last read. Pure.</summary>
/// <remarks>
/// A cluster that still has a backup's mark has not returned to an earlier copy of its data directories, and so has reused none of the
/// versions that the backup has seen.
/// </remarks>
internal static class BackupMarks
{
    /// <summary>Each full backup begins a chain.</summary>
    public const int Limit = 32;

    public static string Of(string hashEpoch, string backupId) => $"{hashEpoch}-{backupId}";

    /// <summary>Keeps the last mark of each of the latest chains.</summary>
    /// <param name="marks">The marks, oldest first.</param>
    public static List<string> Latest(IEnumerable<string> marks) =>
        [.. marks.Reverse().DistinctBy(mark => mark.Split('-')[0]).Take(Limit).Reverse()];
}
