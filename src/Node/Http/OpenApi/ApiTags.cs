namespace AkkaKv.Node;

/// <summary>Describes what the routes of each group in <see cref="RouteTable"/> have in common.</summary>
/// <remarks>The reference pages show the first paragraph.</remarks>
internal static class ApiTags
{
    public static string Describe(string tag) => tag switch
    {
        "Keys" => """
            Unknown and duplicate parameters are rejected, and so are duplicates of the documented headers.

            Percent-encode the key in the path or the query, but not the prefix /kv/. Keys that contain NUL, and the keys . and .., require
            the query form. In a query, + is a space, and %2B is a plus sign. In JSON, bytes that are not UTF-8 appear as base64 in key64 or
            value64.
            """,
        "Monitoring" => "These routes need no token or login.",
        "Diagnostics" => "The routes for clients, slow requests and sizes cover all members. The others show the responding node's view.",
        "Repair" => """
            Each partition has a job that compares all of its replicas in scheduled rounds.

            A paused job finishes its current exchange. Jobs that do not respond within 3 seconds count as unreachable, and the others have
            then received the command.
            """,
        "Backup" => """
            `akkakv backup create` uses these routes. The binary formats are in `src/Cli/Backup/FORMAT.md`.

            Begin a snapshot, which fails with 409 SnapshotBusy while another backup runs. Pass it with every export, and finally to
            metadata together with cluster. After 409 SnapshotLost, start over. To only read the metadata, pass just snapshot=0. An export
            fails with 503 BackupIncomplete if acknowledged writes could be missing. A hold lasts seven hours.

            With several data centers, the metadata describes the local backup that is possible. To take it, pass dataCenter and mode to
            export, changes, hashes, hold, release and the final metadata. Only the mode majority begins a snapshot; the others pass
            snapshot=0. The mode isolated also needs since, and must start over after 409 IsolationLost.
            """,
        "Ring changes" => """
            Stage changes on one node, review the plan, and commit it on the same node.

            An invalid change returns 409 RingChange. So does a commit that has no majority after 15 seconds, but it may still take effect.
            Canceling affects the moves that are still waiting for data. Of the rules, the one with the longest matching prefix applies.
            Declaring an index with another prefix or path rebuilds it.
            """,
        "Access control" => """
            Changes are committed immediately. After 409 for lack of a majority, a change may still take effect.

            /whoami also accepts anonymous callers. A grant needs either a prefix, encoded like a key, or all=true. Revoking removes the
            grant for exactly that prefix; with right, the grant must include that right.
            """,
        "Restore" => """
            `akkakv backup restore` uses these routes. Each request may go to any node, and may be repeated after 503.

            The error is NotEmpty if the restore needs overwrite or skipExisting. Beginning applies the rules, raises the revisions, stops a
            running restore, and replaces the unfinished ones within its prefix. Then send all entries that were not confirmed, in token
            order; a node stores four chunks at a time, and skips tokens below the checkpoint. A shared restore can finish once each worker
            has reported stage 4. Aborting keeps the restored keys.
            """,
        "Akka cluster" => "These routes affect only Akka membership. They do not change the ring or move data.",
        _ => throw new ArgumentOutOfRangeException(nameof(tag), tag, "The tag has no description."),
    };
}
