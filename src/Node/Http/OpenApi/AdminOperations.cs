using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>Documents the routes for monitoring and administration.</summary>
internal static class AdminOperations
{
    private const string Binary = "application/octet-stream";

    private static readonly ApiParameter ClusterId = new("cluster", "The expected cluster ID. Other clusters respond with 409.");
    private static readonly ApiParameter MemberName = Required("node", "The member's name.");
    private static readonly ApiResult Rejected = ApiResult.Error(409, "The change is not possible, or no majority accepted it in time.");

    /// <summary>Routes that require no token.</summary>
    public static IEnumerable<ApiOperation> Monitoring =>
    [
        new("GET /health/live", "live", "Check that the process is running", [], Text("The process is running.")),
        new("GET /health/ready", "ready", "Check that the node is ready for requests", [],
            ApiResult.Ok<ReadinessResponse>("The node is ready."),
            new(503, "The node is not ready.", ApiContent.Json<ReadinessResponse>())),
        new("GET /metrics", "metrics", "Get Prometheus metrics", [], Text("Metrics in the Prometheus text format."))
        {
            Details = "Available on standalone nodes that have the Prometheus exporter enabled.",
        },
        Get<LanesResponse>("/lanes", "lanes", "List the binary protocol addresses of the nodes"),
        new("GET /", "root", "Identify the node", [], Text("The node's name."), new(302, "Browsers are redirected to the console.")),
        new("GET /console", "console", "Open the web console", [], new ApiResult(200, "The console page.", new ApiContent("text/html"))),
        new("GET /console/{file}", "consoleFile", "Get a file of the web console", [new ApiParameter("file", "The file name.").InPath()],
            new ApiResult(200, "The file.", new ApiContent("*/*"))),
        new($"GET {OpenApiEndpoint.Path}", "openApi", "Get this document", [],
            new ApiResult(200, "The OpenAPI document.", new ApiContent("application/json"))),
    ];

    public static IEnumerable<ApiOperation> Diagnostics =>
    [
        new("GET /cluster/status", "status", "Get the cluster's health",
            [new("figures", "now adds each member's statistics; history also adds their recent load.")],
            ApiResult.Ok<ClusterStatus>("The status."),
            new(503, "No ring exists yet, or the node is starting.", ApiContent.Json<ClusterStatus>(), ApiContent.Json<ErrorResponse>())),
        new("GET /cluster/ring", "ring", "Get the members and partition owners",
            [
                new("form", "short selects the compact form, which has an ETag."),
                new ApiParameter("If-None-Match", "The ETag of a cached compact form.").InHeader(),
            ],
            new(200, "The ring.", ApiContent.Json<RingResponse>(), ApiContent.Json<ShortRingResponse>()),
            new(304, "The ring has not changed.")),
        Get<ExplainResponse>("/cluster/explain", "explain", "Show what each replica stores for a key", Required("key", "The key.")),
        Get<HintsResponse>("/cluster/hints", "hints", "List the node's pending hints"),
        Get<EventsResponse>("/cluster/events", "events", "List recent events"),
        Get<DisksResponse>("/cluster/disks", "disks", "Get the state of the node's storage"),
        Get<ConfigResponse>("/cluster/config", "config", "Get the node's effective configuration"),
        Post<CutLinksResponse>("/cluster/links:cut", "cutLinks", "Cut the links to some nodes and restore all others",
            Required("node", "Comma-separated node names.")) with { Details = "Available only if akkakv.trials.cut-links is on." },
        Post<CutLinksResponse>("/cluster/links:restore", "restoreLinks", "Restore all links")
            with { Details = "Available only if akkakv.trials.cut-links is on." },
    ];

    public static IEnumerable<ApiOperation> Repairs =>
    [
        Get<ExchangesResponse>("/cluster/exchanges", "exchanges", "Get the node's anti-entropy progress"),
        Jobs("GET /cluster/repair", "repairJobs", "List repair jobs"),
        Jobs("POST /cluster/repair:start", "startRepair", "Start a repair round"),
        Jobs("POST /cluster/repair:pause", "pauseRepair", "Pause repair jobs"),
        Jobs("POST /cluster/repair:resume", "resumeRepair", "Resume repair jobs"),
        Get<CompactionResponse>("/cluster/compact", "compaction", "Get the progress of the latest forced compaction"),
        Post<CompactionResponse>("/cluster/compact", "compact", "Purge tombstones and then compact, on all members")
            with { Details = "Returns immediately. If a run is in progress, no new one starts." },
    ];

    public static IEnumerable<ApiOperation> Backups =>
    [
        Post<BackupMetadataResponse>("/cluster/backup:metadata", "backupMetadata", "Get the ring and the time for a backup", ClusterId),
        new("POST /cluster/backup:export", "exportRange", "Export the keys of a token range for a backup",
            [Required("first", "The first token, in decimal."), Required("last", "The last token, in decimal."), ClusterId],
            new(200, "A header and the changed entries. The response may end before the last token.", new ApiContent(Binary)),
            ApiResult.Error(503, "Acknowledged writes could be missing, because too many nodes cannot be read."))
        {
            Details = "The body lists the digests of the previous backup, and is empty for a full backup.",
            Body = new ApiContent(Binary),
        },
        Post<LastBackupInfo>("/cluster/backup:record", "recordBackup", "Record a successful backup for the status and metrics", ClusterId)
            with { Body = ApiContent.Json<LastBackupInfo>() },
    ];

    public static IEnumerable<ApiOperation> RingChanges =>
    [
        Plan("GET /cluster/plan", "plan", "Show the staged changes and their effect"),
        Plan("POST /cluster/plan:clear", "clearPlan", "Discard staged changes",
            new ApiParameter("edit", "The text of one change to discard. By default, all changes are discarded.")),
        Plan("POST /cluster/plan:join", "stageJoin", "Stage the join of a waiting node", Required("node", "The node's name.")),
        Plan("POST /cluster/plan:leave", "stageLeave", "Stage the decommissioning of a member", MemberName),
        Plan("POST /cluster/plan:remove", "stageRemove", "Stage the removal of a member whose data is lost", MemberName),
        Plan("POST /cluster/plan:replace", "stageReplace", "Stage the replacement of a member by a waiting node",
            MemberName, Required("with", "The waiting node's name."), new("lost", "The member's data is lost.", JsonSchemaType.Boolean)),
        Plan("POST /cluster/plan:weight", "stageWeight", "Stage a change to a member's share of the data",
            MemberName, Required("weight", "The new weight, at least 1.", JsonSchemaType.Integer)),
        Plan("POST /cluster/plan:move", "stageMove", "Stage a new rack or data center for a member",
            MemberName, new("rack", "The new rack."), new("dataCenter", "The new data center.")),
        Plan("POST /cluster/plan:partitions", "stagePartitions", "Stage a new partition count",
            Required("count", "A power of two.", JsonSchemaType.Integer)),
        Plan("POST /cluster/plan:replicas", "stageReplicas", "Stage a new replication factor",
            Required("count", "A count for every data center, or NAME=COUNT repeated for each data center.", JsonSchemaType.Array)),
        Plan("POST /cluster/plan:rule", "stageRule", "Stage a consistency rule for a key prefix",
            Required("prefix", "The key prefix. The empty prefix sets the default."),
            Required("policy", "strong, siblings (or ordinary), last-write-wins, keep-concurrent, or none to remove the rule.")),
        Change("POST /cluster/commit", "commit", "Commit the changes staged on this node"),
        Change("POST /cluster/moves:cancel", "cancelMoves", "Cancel all pending partition moves"),
        Change("POST /cluster/recover", "recover", "Force a new ring after losing a majority or restoring a backup",
            new("lost", "Comma-separated names of the lost members. Writes stored only on them are lost."),
            new("restored", "The whole cluster was restored from a backup. Cannot be combined with lost.", JsonSchemaType.Boolean)),
        Get<RulesResponse>("/cluster/rules", "rules", "List the consistency rules"),
        Get<MovesResponse>("/cluster/moves", "moves", "Get the progress of partition moves"),
        Post<MovesResponse>("/cluster/moves:pause", "pauseMoves", "Pause partition moves on this node"),
        Post<MovesResponse>("/cluster/moves:resume", "resumeMoves", "Resume partition moves on this node"),
    ];

    public static IEnumerable<ApiOperation> Restore =>
    [
        Get<RestoreResponse>("/cluster/restore", "restore", "Get the state of the latest restore"),
        RestoreStep<RestoreResponse>("check", "Check that a restore can begin, without changing anything", ApiContent.Json<RestoreBody>()),
        RestoreStep<RestoreChunkResponse>(
            "compare", "Compare backup entries with the cluster, without changing anything", new ApiContent("application/octet-stream"),
            new ApiParameter("prefix64", "Compares only the keys with this prefix, in base64.")),
        RestoreStep<RestoreResponse>("begin", "Begin a restore, which replaces any unfinished one", ApiContent.Json<RestoreBody>()),
        RestoreStep<RestoreChunkResponse>(
            "chunk", "Store backup entries on their owners", new ApiContent("application/octet-stream"), RestoreId),
        RestoreStep<RestoreResponse>(
            "checkpoint", "Save the progress of a restore", null,
            RestoreId, Required("position", "A token in hexadecimal. All lower tokens have been restored.")),
        RestoreStep<RestoreResponse>("finish", "Restore the users and complete a restore", ApiContent.Json<RestoreBody>(), RestoreId),
        RestoreStep<RestoreResponse>("abort", "End the unfinished restore, if there is one", null),
    ];

    public static IEnumerable<ApiOperation> AkkaCluster =>
    [
        Get<AkkaClusterResponse>("/cluster/akka", "akkaCluster", "List the Akka cluster members"),
        new("GET /cluster/akka/events", "akkaEvents", "Stream Akka cluster events", [],
            new ApiResult(200, "One event per line, starting with the current members.", ApiContent.JsonLines<AkkaEventInfo>())),
        AkkaCommand("join", "akkaJoin", "Join the Akka cluster at an address", AkkaAddress),
        AkkaCommand("leave", "akkaLeave", "Make a member leave the Akka cluster", AkkaAddress),
        AkkaCommand("down", "akkaDown", "Down an Akka member", AkkaAddress),
        AkkaCommand("down-unreachable", "akkaDownUnreachable", "Down all unreachable Akka members"),
    ];

    private static ApiParameter AkkaAddress => new("address", "An Akka address. The default is the responding node.");

    private static ApiParameter RestoreId => Required("id", "The ID that the restore received when it began.", JsonSchemaType.Integer);

    private static ApiOperation RestoreStep<T>(string verb, string summary, ApiContent? body, params ApiParameter[] parameters) => new(
        $"POST /cluster/restore:{verb}", $"{verb}Restore", summary, parameters, ApiResult.Ok<T>("Success."),
        ApiResult.Error(409, "The restore is not possible, or another one has replaced it."))
    {
        Body = body,
    };

    private static ApiOperation Get<T>(string path, string id, string summary, params ApiParameter[] parameters) =>
        new($"GET {path}", id, summary, parameters, ApiResult.Ok<T>("Success."));

    private static ApiOperation Post<T>(string path, string id, string summary, params ApiParameter[] parameters) =>
        new($"POST {path}", id, summary, parameters, ApiResult.Ok<T>("Success."));

    private static ApiOperation Plan(string route, string id, string summary, params ApiParameter[] parameters) => new(
        route, id, summary, [.. parameters, new("ring", "Include the resulting ring.", JsonSchemaType.Boolean)],
        ApiResult.Ok<PlanResponse>("The plan for all changes staged on this node."), Rejected);

    private static ApiOperation Change(string route, string id, string summary, params ApiParameter[] parameters) =>
        new(route, id, summary, parameters, ApiResult.Ok<CommitResponse>("The change is committed."), Rejected);

    private static ApiOperation Jobs(string route, string id, string summary) => new(
        route, id, summary,
        [
            new("partition", "Select one partition.", JsonSchemaType.Integer),
            new("from", "The first partition of a page.", JsonSchemaType.Integer),
            new("limit", "The page size. The default is 256 for GET and all partitions for POST.", JsonSchemaType.Integer),
        ],
        ApiResult.Ok<RepairResponse>("The state of the jobs."),
        ApiResult.Error(400, "Repair jobs are disabled, or a parameter is invalid."),
        new(503, "Some jobs did not respond, or no ring exists.", ApiContent.Json<RepairResponse>(), ApiContent.Json<ErrorResponse>()));

    private static ApiOperation AkkaCommand(string verb, string id, string summary, params ApiParameter[] parameters) => new(
        $"POST /cluster/akka:{verb}", id, summary, parameters,
        new ApiResult(202, "The command was submitted. It moves no data.", ApiContent.Json<AkkaCommandResponse>()));

    private static ApiResult Text(string description) => new(200, description, new ApiContent("text/plain"));

    private static ApiParameter Required(string name, string description, JsonSchemaType type = JsonSchemaType.String) =>
        new(name, description, type) { IsRequired = true };
}
