using System.Globalization;
using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;
using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>The routes with which a backup lists itself among the <see cref="RunningBackups"/>.</summary>
internal static class BackupHoldEndpoints
{
    private static ApiParameter Id => Required("id", "A positive number that identifies the backup.");

    public static ApiOperation DescribeHold() => ApiOperation.Returning<BackupHoldResponse>(
        "holdDeletions", "Make journals keep the events that actors delete during a backup", Id,
        new ApiParameter("renew", "If true, the hold is only extended, and not created."), BackupEndpoints.ClusterId,
        LocalBackups.DataCenter, LocalBackups.Mode);

    public static ApiOperation DescribeRelease() => ApiOperation.Returning<BackupHoldResponse>(
        "releaseDeletions", "Let journals remove the events that they have kept for a backup", Id, BackupEndpoints.ClusterId,
        LocalBackups.DataCenter, LocalBackups.Mode);

    public static Task HoldAsync(HttpContext http, NodeParts node)
    {
        var id = IdOf(http);
        var isRenewal = http.Request.Query["renew"].ToString() switch
        {
            "true" => true,
            "false" or "" => false,
            _ => throw new BadHttpInput("'renew' must be true or false."),
        };
        var now = node.Context.Time.GetUtcNow();
        return ChangeAsync(http, node, id, now, current =>
            isRenewal && !current.Exists(backup => backup.Id == id) ? current : BackupHolds.With(current, id, now));
    }

    public static Task ReleaseAsync(HttpContext http, NodeParts node)
    {
        var id = IdOf(http);
        return ChangeAsync(http, node, id, node.Context.Time.GetUtcNow(), current => BackupHolds.Without(current, id));
    }

    /// <summary>A failure is not an error, because a backup can succeed while the owners of this key have no quorum.</summary>
    private static async Task ChangeAsync(
        HttpContext http, NodeParts node, long id, DateTimeOffset now, Func<List<ListedBackup>, List<ListedBackup>> change)
    {
        // A quorum in each data center overlaps every read quorum that a journal may use. A local backup covers only local journals.
        var (readLevel, writeLevel) = LocalBackups.ExportOf(http, node) switch
        {
            null => (Consistency.Quorum, Consistency.EachQuorum),
            var local when node.Context.Ring!.Tiebreakers.Contains(local.DataCenter) => (Consistency.One, Consistency.One),
            _ => (Consistency.LocalQuorum, Consistency.LocalQuorum),
        };
        var read = new Get(RunningBackups.Key.ToArray()) { IsFromNode = true, R = readLevel, IsStrict = true };
        var reply = await HttpDoor.AskAsync(http, read, null).ConfigureAwait(false);
        bool? isHeld = null;
        if (reply is not RequestFailure)
        {
            var list = change(BackupHolds.Current(reply, now));
            if (reply is Found || list.Count > 0)
                reply = await HttpDoor.AskAsync(http, WriteOf(list, reply, writeLevel), null).ConfigureAwait(false);
            if (reply is not RequestFailure) isHeld = list.Exists(backup => backup.Id == id);
        }

        await HttpDoor.OkAsync(http, new BackupHoldResponse { Held = isHeld }).ConfigureAwait(false);
    }

    private static WriteRequest WriteOf(List<ListedBackup> list, ClientReply read, Consistency level)
    {
        var key = RunningBackups.Key.ToArray();
        WriteRequest write = list.Count == 0
            ? new Delete(key)
            : new Put(key, new BackupList { Backups = { list } }.ToByteArray()) { TimeToLive = BackupHolds.Lifetime };
        var context = read is Found found ? found.Context : ((NotFound)read).Context;
        return write with { IsFromNode = true, W = level, IsStrict = true, Context = context };
    }

    private static long IdOf(HttpContext http) =>
        long.TryParse(http.Request.Query["id"].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var id) && id > 0
            ? id
            : throw new BadHttpInput("'id' must be a positive 64-bit integer.");
}
