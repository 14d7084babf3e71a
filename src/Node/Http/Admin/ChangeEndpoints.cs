using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;
using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>Routes that stage, preview and commit ring changes, and control the resulting partition moves.</summary>
internal static class ChangeEndpoints
{
    private delegate void PlanUpdate(HttpRequest request, NodeParts node, Ring ring);

    public static HttpRoute[] Routes =>
    [
        Plan("GET /cluster/plan", RouteRule.Viewer, (_, _, _) => { }, "plan", "Show the staged changes and their effect", () => []),
        Plan("POST /cluster/plan:clear", RouteRule.Admin,
            (request, node, ring) => Clear(node.RingChanges.Staged, ring, request.Query["edit"].ToString()),
            "clearPlan", "Discard staged changes",
            () => [new("edit", "The text of one change to discard. By default, all changes are discarded.")]),
        Stage("join", (node, request) => new JoinEdit(Card(node, Text(request, "node"))),
            "stageJoin", "Stage the join of a waiting node", () => [Required("node", "The node's name.")]),
        Stage("leave", (_, request) => new LeaveEdit(Text(request, "node")),
            "stageLeave", "Stage the decommissioning of a member", () => [MemberName]),
        Stage("remove", (_, request) => new RemoveEdit(Text(request, "node")),
            "stageRemove", "Stage the removal of a member whose data is lost", () => [MemberName]),
        Stage("replace", Replace, "stageReplace", "Stage the replacement of a member by a waiting node", () =>
            [MemberName, Required("with", "The waiting node's name."), new("lost", "The member's data is lost.", ApiType.Boolean)]),
        Stage("weight", (_, request) => new WeightEdit(Text(request, "node"), Number(request, "weight")),
            "stageWeight", "Stage a change to a member's share of the data",
            () => [MemberName, Required("weight", "The new weight, at least 1.", ApiType.Integer)]),
        Stage("move", Place, "stageMove", "Stage a new rack or data center for a member",
            () => [MemberName, new("rack", "The new rack."), new("dataCenter", "The new data center.")]),
        Stage("partitions", (_, request) => new PartitionsEdit(Text(request, "count") == "auto" ? null : Number(request, "count")),
            "stagePartitions", "Stage a new partition count",
            () => [Required("count", "A power of two, which pins the count, or auto to let it grow with the cluster.")]),
        Stage("regroup", (_, _) => new RegroupEdit(), "stageRegroup", "Stage a placement that limits each node's peers", () => []),
        Stage("replicas", (_, request) => Replicas(request), "stageReplicas", "Stage a new replication factor",
            () => [Required("count", "A count for every data center, or NAME=COUNT repeated for each data center.", ApiType.Array)]),
        Stage("rule", (_, request) => Rule(request.HttpContext), "stageRule", "Stage a consistency rule for a key prefix", () =>
        [
            Required("prefix", "The key prefix. The empty prefix sets the default."),
            Required("policy", "strong, siblings (or ordinary), last-write-wins, keep-concurrent, or none to remove the rule."),
        ]),
        Plan("POST /cluster/plan:feed", RouteRule.Admin,
            (request, node, ring) => FeedStaging.Stage(request, PrefixOf(TargetOf(request.HttpContext, "/cluster/plan:feed")), node, ring),
            "stageFeed", "Stage a feed of the changes to a key prefix", () =>
            [
                Required("prefix", "The key prefix. The empty prefix matches all keys."),
                Required("retention", "How long to keep changes, in seconds, or none to drop the feed."),
                new("maxBytes", "The size limit of the log on each node. The default is 4 GiB.", ApiType.Integer),
            ]),
        Stage("index", (_, request) => Index(request.HttpContext), "stageIndex", "Stage an index of a field of JSON values", () =>
        [
            Required("name", "The name of the index: letters, digits, dots, hyphens and underscores."),
            Required("path", "The field, such as $.customer.id, or none to drop the index."),
            new("prefix", "The key prefix. The empty prefix matches all keys. Required unless the index is dropped."),
        ]),
        Change("POST /cluster/commit", CommitAsync,
            "commit", "Commit the changes staged on this node", () => []),
        Change("POST /cluster/moves:cancel", (http, node, _) => node.RingChanges.ProposeAsync(CancelMoves, http.RequestAborted),
            "cancelMoves", "Cancel all pending partition moves", () => []),
        Change("POST /cluster/replacement:suspend", (http, node, _) => SuspendReplacementAsync(http, node, isSuspended: true),
            "suspendReplacement", "Stop replacing members that stay down", () => []),
        Change("POST /cluster/replacement:resume", (http, node, _) => SuspendReplacementAsync(http, node, isSuspended: false),
            "resumeReplacement", "Resume replacing members that stay down", () => []),
        Change("POST /cluster/autoscale:limit", (http, node, ring) => StoreLimitsAsync(http, node, Limits(http.Request, ring)),
            "limitAutoscaler", "Override the autoscaler's minimum and maximum number of nodes", () =>
            [Required("least", "The minimum.", ApiType.Integer), Required("most", "The maximum.", ApiType.Integer)]),
        Change("POST /cluster/autoscale:reset", (http, node, _) => StoreLimitsAsync(http, node, null),
            "resetAutoscaler", "Return to the autoscaler's configured limits", () => []),
        Change("POST /cluster/recover", (http, node, ring) => Task.FromResult(Recover(http, node, ring)),
            "recover", "Force a new ring after losing a majority or restoring a backup", () =>
            [
                new("lost", "Comma-separated names of the lost members. Writes stored only on them are lost."),
                new("restored", "The whole cluster was restored from a backup. Cannot be combined with lost.", ApiType.Boolean),
            ],
            acceptsHeldRing: true),
        new("GET /cluster/rules", RouteRule.Viewer, (http, node) => RulesAsync(http, node, node.RequireActiveRing()),
            () => ApiOperation.Returning<RulesResponse>("rules", "List the consistency rules")),
        new("GET /cluster/moves", RouteRule.Viewer, (http, node) => MovesAsync(http, node, _ => { }),
            () => ApiOperation.Returning<MovesResponse>("moves", "Get the progress of partition moves")),
        new("POST /cluster/moves:pause", RouteRule.Admin, (http, node) => MovesAsync(http, node, moves => moves.IsPaused = true),
            () => ApiOperation.Returning<MovesResponse>("pauseMoves", "Pause partition moves on this node")),
        new("POST /cluster/moves:resume", RouteRule.Admin, (http, node) => MovesAsync(http, node, moves => moves.IsPaused = false),
            () => ApiOperation.Returning<MovesResponse>("resumeMoves", "Resume partition moves on this node")),
    ];

    /// <summary>Half of the CLI's timeout. The search is repeated without a limit before the rules take effect.</summary>
    private static TimeSpan CollectionSearchTime => TimeSpan.FromSeconds(15);

    private static ApiParameter MemberName => Required("node", "The member's name.");

    private static HttpRoute Stage(
        string verb, Func<NodeParts, HttpRequest, RingEdit> edit, string id, string summary, ApiParameters query) => Plan(
        $"POST /cluster/plan:{verb}", RouteRule.Admin,
        (request, node, ring) => node.RingChanges.Staged.Add(ring.Document, edit(node, request), node.Peers.Features), id, summary, query);

    private static HttpRoute Plan(string route, RouteRule rule, PlanUpdate update, string id, string summary, ApiParameters query) =>
        new(route, rule, (http, node) => PlanAsync(http, node, node.RequireActiveRing(), update), () => new(
            id, summary, [.. query(), new("ring", "Include the resulting ring.", ApiType.Boolean)],
            ApiResult.Ok<PlanResponse>("The plan for all changes staged on this node."), ApiResult.ChangeRejected));

    /// <summary>A route that changes the ring and describes the result.</summary>
    private static HttpRoute Change(
        string route, Func<HttpContext, NodeParts, Ring, Task<RingDocument>> change, string id, string summary, ApiParameters query,
        bool acceptsHeldRing = false) => new(
        route, RouteRule.Admin,
        (http, node) => CommittedAsync(http, node, acceptsHeldRing ? node.RequireVotingRing() : node.RequireActiveRing(), change),
        () => new(id, summary, query(), ApiResult.Ok<CommitResponse>("The change is committed."), ApiResult.ChangeRejected));

    /// <summary>Updates the staged edits and responds with the resulting plan.</summary>
    private static async Task PlanAsync(HttpContext http, NodeParts node, Ring ring, PlanUpdate update)
    {
        update(http.Request, node, ring);
        var edits = node.RingChanges.Staged.All;
        var plan = StagedEdits.Plan(ring.Document, edits);
        var receivers = await PlannedReceiver.GatherAsync(plan, node.Reports).ConfigureAwait(false);
        var description = PlanDescription.Of(node, edits, plan, receivers, withRing: http.Request.Query["ring"] == "true");
        await HttpDoor.OkAsync(http, description).ConfigureAwait(false);
    }

    /// <summary>Discards the staged edit with the given text, or all edits if the text is empty.</summary>
    private static void Clear(StagedEdits staged, Ring ring, string text)
    {
        if (text.Length == 0) staged.Remove(staged.All);
        else if (staged.All.FirstOrDefault(edit => edit.TextIn(ring) == text) is { } named) staged.TakeBack(ring.Document, named);
        else throw new RingChangeException($"'{text}' is not staged.");
    }

    private static async Task<RingDocument> CommitAsync(HttpContext http, NodeParts node, Ring ring)
    {
        var (changes, edits) = (node.RingChanges, node.RingChanges.Staged.All);
        if (edits.Count == 0) throw new RingChangeException("Nothing is staged.");
        if (edits.Any(edit => edit is RuleEdit) && Apply(ring.Document) is { DeferredRules: not null } next)
        {
            var search = node.Transactions.CallAsync(
                engine => new CollectionSearch(engine, next).FindObstacleAsync(CollectionSearchTime), http.RequestAborted);
            if (await search.ConfigureAwait(false) is { } collection) throw new RingChangeException(collection);
        }

        var decided = await changes.ProposeAsync(Apply, http.RequestAborted).ConfigureAwait(false);
        changes.Staged.Remove(edits);
        return decided;

        RingDocument Apply(RingDocument before)
        {
            var plan = StagedEdits.Plan(before, edits);
            return plan.Obstacle is { } obstacle ? throw new RingChangeException(obstacle) { IsIncomplete = true } : plan.After;
        }
    }

    /// <summary>It always holds a vote, because this node's ring may be outdated.</summary>
    private static Task<RingDocument> SuspendReplacementAsync(HttpContext http, NodeParts node, bool isSuspended) =>
        node.RingChanges.ProposeAsync(ring => ring with { Epoch = ring.Epoch + 1, SuspendsReplacement = isSuspended }, http.RequestAborted);

    private static Task<RingDocument> StoreLimitsAsync(HttpContext http, NodeParts node, NodeLimits? limits) =>
        node.RingChanges.ProposeAsync(ring => ring with { Epoch = ring.Epoch + 1, NodeLimits = limits }, http.RequestAborted);

    private static NodeLimits Limits(HttpRequest request, Ring ring)
    {
        var (least, most) = (Number(request, "least"), Number(request, "most"));
        var replicas = ring.Document.Replicas;
        if (least < replicas) throw new BadHttpInput($"'least' is {least}; it must be at least the number of replicas, {replicas}.");
        if (most < least || most > AutoscaleSettings.MaximumNodes)
            throw new BadHttpInput($"'most' is {most}; it must be from 'least' ({least}) to {AutoscaleSettings.MaximumNodes}.");
        return new NodeLimits(least, most);
    }

    private static RingDocument? CancelMoves(RingDocument ring) =>
        ring.Partitions.Any(partition => partition.Phase == MovePhase.Pending) ? RingChange.Cancelled(ring) : null;

    private static RingDocument Recover(HttpContext http, NodeParts node, Ring ring)
    {
        var lost = http.Request.Query["lost"].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries);
        var isRestored = http.Request.Query["restored"] == "true";
        if (lost.Length == 0 == !isRestored)
        {
            throw new RingChangeException(
                "Specify either the lost members (lost=n1,n2) or that the cluster was restored from a backup (restored=true).");
        }

        var next = isRestored
            ? RingRecovery.AfterRestore(ring.Document)
            : RingRecovery.AfterLoss(ring.Document, [.. lost.Where(name => !HasRunningSuccessor(node, ring, name))]);
        next = RingRecovery.WithRevisionFloor(next, node.Context.Time.GetUtcNow(), node.Context.Settings.MinimumFencingToken);
        node.RingChanges.Force(next);
        return next;
    }

    /// <summary>True if a lost member was replaced by a reachable node of the same name, which a recovery must keep.</summary>
    private static bool HasRunningSuccessor(NodeParts node, Ring ring, string name) =>
        ring.Document.Members.Any(member => member.Name == name && member.State == RingMemberState.Lost)
        && ring.Members.Any(member => member.Name == name && node.Peers.IsReachable(member.ReplicaId));

    private static async Task MovesAsync(HttpContext http, NodeParts node, Action<NodeMoves> update)
    {
        var (ring, moves) = (node.RequireActiveRing(), node.Moves);
        update(moves);
        var report = moves.Report(node.Context.Self, node.Disk.AppliedRing.Epoch);
        var progress = await MoveProgressDescription.GatherAsync(node, ring).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, new MovesResponse
        {
            Node = node.Context.Settings.Name,
            State = StateOfMoves(node, ring, report),
            RingEpoch = ring.Epoch,
            Paused = moves.IsPaused,
            Leaving = ring.StateOf(node.Context.Self) == RingMemberState.Leaving ? true : null,
            Partitions = ring.Document.Partitions.Length,
            PartitionsWanted = ring.Document.PartitionsWanted != 0 ? ring.Document.PartitionsWanted : null,
            Pending = ring.PartitionsIn(MovePhase.Pending),
            Moved = ring.PartitionsIn(MovePhase.Moved),
            PulledBytes = report.PulledBytes,
            HoldsOnlyItsOwn = report.HoldsOnlyItsOwn,
            Detail = report.Detail,
            Progress = progress,
        }).ConfigureAwait(false);
    }

    private static string StateOfMoves(NodeParts node, Ring ring, MoveReport report) =>
        Findings.RecoveryNeeded(ring.Document) is { } needed ? $"blocked: strong keys are waiting for '{needed.Command}'"
        : ring.IsMoving ? (node.Moves.IsPaused ? "paused" : "moving")
        : report.HoldsOnlyItsOwn && ring.StateOf(node.Context.Self) != RingMemberState.Leaving
            ? "done: every partition is where it belongs"
        : "nearly done: this node still has data to hand off or delete";

    /// <summary>Lists the conflict policy of each key prefix. The empty prefix is the default and is always listed.</summary>
    private static Task RulesAsync(HttpContext http, NodeParts node, Ring ring)
    {
        var rules = ring.Document.ConflictRules;
        if (!rules.Any(rule => rule.Prefix.IsEmpty)) rules = rules.Add(new ConflictRule([], ring.Conflicts.Of([])));
        var sorted = rules.OrderBy(rule => Convert.ToHexString(rule.Prefix.AsSpan()), StringComparer.Ordinal);
        return HttpDoor.OkAsync(http, new RulesResponse
        {
            RingEpoch = ring.Epoch,
            Rules = [.. sorted.Select(Describe)],
            PendingRules = PendingRules(ring.Document),
            PendingReason = RuleChange.WhyPending(ring.Document, node.Peers.IsReachable),
        });
    }

    public static RuleInfo Describe(ConflictRule rule) => new()
    {
        Prefix = ApiJson.TextOf(rule.Prefix.AsSpan()),
        Prefix64 = ApiJson.Base64Of(rule.Prefix.AsSpan()),
        Policy = ConflictPolicies.NameOf(rule.Policy),
    };

    private static string[] PendingRules(RingDocument ring) =>
        [.. RuleChange.PendingPrefixes(ring).Select(prefix => Encoding.UTF8.GetString(prefix.AsSpan())).Distinct()];

    private static async Task CommittedAsync(
        HttpContext http, NodeParts node, Ring before, Func<HttpContext, NodeParts, Ring, Task<RingDocument>> change)
    {
        var staged = node.RingChanges.Staged.All;
        var ring = await change(http, node, before).ConfigureAwait(false);
        var committed = staged.Except(node.RingChanges.Staged.All).OfType<RuleEdit>()
            .Select(edit => Encoding.UTF8.GetString(edit.Prefix.AsSpan()));
        var pending = PendingRules(ring);
        var earlier = pending.Intersect(PendingRules(before.Document)).Except(committed).ToList();
        var moves = ring.Partitions.Sum(partition => RingMoves.ArrivalsOf(partition).Count());
        var response = new CommitResponse
        {
            RingEpoch = ring.Epoch,
            Moves = moves,
            PendingRules = pending,
            EarlierRules = earlier.Count > 0 ? earlier : null,
        };
        await HttpDoor.OkAsync(http, response).ConfigureAwait(false);
    }

    private static string Text(HttpRequest request, string name) =>
        request.Query[name].ToString() is { Length: > 0 } text ? text : throw new BadHttpInput($"'{name}' is missing.");

    private static RequestTarget TargetOf(HttpContext http, string path) =>
        RequestTarget.TryParse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, path, out var target, out var error)
            ? target
            : throw new BadHttpInput(error);

    /// <summary>Like a key, a prefix can contain any bytes. It can also be empty.</summary>
    private static byte[] PrefixOf(RequestTarget target)
    {
        var prefix = target.BytesOf("prefix") ?? throw new BadHttpInput("'prefix' is missing.");
        return prefix.Length <= KeyLimits.MaximumBytes
            ? prefix
            : throw new BadHttpInput($"'prefix' exceeds the maximum key length of {KeyLimits.MaximumBytes} bytes.");
    }

    /// <summary>Parses a rule edit. The policy <c>none</c> removes the rule.</summary>
    private static RuleEdit Rule(HttpContext http)
    {
        var target = TargetOf(http, "/cluster/plan:rule");
        var prefix = PrefixOf(target);
        var name = target.TextOf("policy") ?? "";
        if (name == "none") return new RuleEdit([.. prefix], null);
        return ConflictPolicies.TryParse(name, out var policy)
            ? new RuleEdit([.. prefix], policy)
            : throw new BadHttpInput($"'policy' is '{name}'; it must be {ConflictPolicies.Choice}, or none to remove the rule.");
    }

    /// <summary>Parses an index edit. The path <c>none</c> drops the index.</summary>
    private static IndexEdit Index(HttpContext http)
    {
        var name = Text(http.Request, "name");
        var text = Text(http.Request, "path");
        if (text == "none") return IndexEdit.Drop(name);
        return FieldPath.TryParse(text, out var path, out var error)
            ? new IndexEdit(name, [.. PrefixOf(TargetOf(http, "/cluster/plan:index"))], path)
            : throw new BadHttpInput(error);
    }

    private static int Number(HttpRequest request, string name) =>
        int.TryParse(Text(request, name), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new BadHttpInput($"'{name}' is '{request.Query[name]}'; it must be a non-negative integer.");

    private static ReplicasEdit Replicas(HttpRequest request)
    {
        try
        {
            _ = Text(request, "count");
            return ReplicasEdit.Parse(request.Query["count"]!);
        }
        catch (FormatException error)
        {
            throw new BadHttpInput(error.Message);
        }
    }

    private static RingMember Member(NodeParts node, string name) =>
        node.Context.Ring!.Document.Members.LastOrDefault(member => member.Name == name && member.State != RingMemberState.Removed)
        ?? throw new RingChangeException($"There is no member '{name}'.");

    private static ReplaceEdit Replace(NodeParts node, HttpRequest request) =>
        new(Member(node, Text(request, "node")).ReplicaId, Card(node, Text(request, "with")), request.Query["lost"] == "true");

    private static PlaceEdit Place(NodeParts node, HttpRequest request)
    {
        var member = Member(node, Text(request, "node"));
        return new PlaceEdit(
            member.Name,
            PlaceName(request, "dataCenter") ?? member.DataCenter,
            PlaceName(request, "rack") ?? member.Rack);
    }

    private static string? PlaceName(HttpRequest request, string name) => !request.Query.TryGetValue(name, out var text) ? null
        : NodeSettings.IsPlaceName(text.ToString()) ? text.ToString()
        : throw new BadHttpInput($"'{name}' must not contain control characters.");

    /// <summary>Finds a node that is waiting to join the ring.</summary>
    private static MemberCard Card(NodeParts node, string name)
    {
        var waiting = node.Peers.Waiting.Outside(node.Context.Ring);
        if (waiting.LastOrDefault(candidate => candidate.Name == name)?.Card is { } card) return card;
        var names = waiting.Length == 0 ? "none" : string.Join(", ", waiting.Select(candidate => candidate.Name));
        throw new RingChangeException($"No node named '{name}' is waiting to join (waiting nodes: {names}). "
            + (node.RequireRing().Members.FirstOrDefault(member => member.Name == name) is { } joined
                ? $"It is already a member. To resume a canceled join, run 'akkakv cluster weight {name} {joined.Weight}' and commit."
                : "Start it with this cluster's seed nodes."));
    }
}
