using System.Globalization;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>
/// Routes that stage changes of the ring, show their plan, commit them, and control the moves of partitions that follow (docs/http-admin.md).
/// </summary>
internal static class ChangeEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/plan", http => HandleAsync(http, (_, _) => { }));
        routes.MapPost("/cluster/plan:clear", http => HandleAsync(http, (node, ring) => Clear(node, ring, http.Request.Query["edit"].ToString())));
        Stage("join", (node, query) => new JoinEdit(Card(node, Text(query, "node"))));
        Stage("leave", (_, query) => new LeaveEdit(Text(query, "node")));
        Stage("remove", (_, query) => new RemoveEdit(Text(query, "node")));
        Stage("weight", (_, query) => new WeightEdit(Text(query, "node"), Number(query, "weight")));
        Stage("move", (node, query) => Place(node, query));
        Stage("partitions", (_, query) => new PartitionsEdit(Number(query, "count")));
        Stage("replicas", (_, query) => Replicas(query));
        routes.MapPost("/cluster/plan:rule", http => HandleAsync(http, (node, ring) => node.Administration.Staged.Add(ring.Document, Rule(http), node.Peers.Features)));
        Stage("replace", (node, query) => new ReplaceEdit(
            Member(node, Text(query, "node")).ReplicaId, Card(node, Text(query, "with")), query["lost"] == "true"));
        routes.MapGet("/cluster/rules", RulesAsync);
        routes.MapPost("/cluster/commit", CommitAsync);
        routes.MapPost("/cluster/recover", RecoverAsync);
        routes.MapGet("/cluster/moves", http => MovesAsync(http, _ => { }));
        routes.MapPost("/cluster/moves:pause", http => MovesAsync(http, moves => moves.IsPaused = true));
        routes.MapPost("/cluster/moves:resume", http => MovesAsync(http, moves => moves.IsPaused = false));
        routes.MapPost("/cluster/moves:cancel", http => DecideAsync(
            http, ring => ring.Partitions.Any(partition => partition.Phase == MovePhase.Pending) ? RingChange.Cancelled(ring) : null));

        void Stage(string verb, Func<NodeParts, IQueryCollection, RingEdit> edit) => routes.MapPost(
            $"/cluster/plan:{verb}", http => HandleAsync(http, (node, ring) => node.Administration.Staged.Add(ring.Document, edit(node, http.Request.Query), node.Peers.Features)));
    }

    /// <summary>Changes the staged edits, and answers with the plan for all of them.</summary>
    private static Task HandleAsync(HttpContext http, Action<NodeParts, Ring> act) => GuardAsync(http, async (node, ring) =>
    {
        act(node, ring);
        var edits = node.Administration.Staged.All;
        var plan = RingPlan.Of(ring.Document, edits);
        var json = KvJson.Object(body =>
        {
            Write(body, node, edits, plan);
            if (http.Request.Query["ring"] != "true") return;
            body.WriteStartObject("ring");
            ShortRing.Write(body, plan.After);
            body.WriteEndObject();
        });
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, json).ConfigureAwait(false);
    });

    /// <summary>Forgets one staged edit, which is named by its text, or all of them.</summary>
    private static void Clear(NodeParts node, Ring ring, string text)
    {
        var staged = node.Administration.Staged;
        if (text.Length == 0) staged.Remove(staged.All);
        else if (staged.All.FirstOrDefault(edit => edit.TextIn(ring) == text) is { } named) staged.TakeBack(ring.Document, named);
        else throw new RingChangeException($"'{text}' is not staged.");
    }

    private static Task CommitAsync(HttpContext http) => GuardAsync(http, async (node, _) =>
    {
        var edits = node.Administration.Staged.All;
        if (edits.Count == 0) throw new RingChangeException("Nothing is staged.");
        var decided = await node.Administration.Changes!.ProposeAsync(before => RingChange.Apply(before, edits), http.RequestAborted).ConfigureAwait(false);
        node.Administration.Staged.Remove(edits);
        await AnswerAsync(http, decided).ConfigureAwait(false);
    });

    private static Task DecideAsync(HttpContext http, ChangeOfRing change) => GuardAsync(http, async (node, _) =>
        await AnswerAsync(http, await node.Administration.Changes!.ProposeAsync(change, http.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false));

    private static Task RecoverAsync(HttpContext http) => GuardAsync(http, async (node, ring) =>
    {
        var lost = http.Request.Query["lost"].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries);
        var isRestored = http.Request.Query["restored"] == "true";
        if (lost.Length == 0 == !isRestored) throw new RingChangeException("Say which members are lost (lost=n1,n2), or that the cluster was restored from a backup (restored=true).");
        var features = node.Peers.Features;
        var next = isRestored
            ? RingRecovery.AfterRestore(ring.Document, features.AllKnow(NodeFeature.StrongRecovery))
            : RingRecovery.AfterLoss(ring.Document, [.. lost.Where(name => !HasRunningSuccessor(node, ring, name))]);
        if (features.ObstacleTo(ring.Document, next) is { } obstacle)
        {
            // A survivor of an older release would vote on strong keys before they are gathered.
            if (ring.Conflicts.HasStrong) throw new RingChangeException(obstacle);
            // The first release cannot use a ring that asks for more copies than there are nodes.
            next = RingChange.Recovered(ring.Document, lost, isLowered: true);
        }

        next = RingRecovery.WithRevisionFloor(next, node.Context.Time.GetUtcNow(), node.Context.Settings.MinimumFencingToken);
        node.Administration.Changes!.Force(next);
        await AnswerAsync(http, next).ConfigureAwait(false);
    });

    /// <summary>True if a lost member was replaced by a reachable node of the same name, which a recovery must keep.</summary>
    private static bool HasRunningSuccessor(NodeParts node, Ring ring, string name) =>
        ring.Document.Members.Any(member => member.Name == name && member.State == RingMemberState.Lost)
        && ring.Members.Any(member => member.Name == name && node.Peers.IsReachable(member.ReplicaId));

    private static Task MovesAsync(HttpContext http, Action<NodeMoves> act) => GuardAsync(http, async (node, ring) =>
    {
        act(node.Administration.Moves!);
        var report = node.Administration.Moves!.Report(node.Context.Self, node.Disk.RingTaken.Epoch);
        var json = KvJson.Object(body =>
        {
            body.WriteString("node", node.Context.Settings.Name);
            body.WriteString("state", StateOfMoves(node, ring, report));
            body.WriteNumber("ringEpoch", ring.Epoch);
            body.WriteBoolean("paused", node.Administration.Moves.IsPaused);
            body.WriteNumber("partitions", ring.Document.Partitions.Length);
            if (ring.Document.PartitionsWanted != 0) body.WriteNumber("partitionsWanted", ring.Document.PartitionsWanted);
            body.WriteNumber("pending", ring.PartitionsIn(MovePhase.Pending));
            body.WriteNumber("moved", ring.PartitionsIn(MovePhase.Moved));
            body.WriteNumber("pulledBytes", report.PulledBytes);
            body.WriteBoolean("holdsOnlyItsOwn", report.HoldsOnlyItsOwn);
            body.WriteString("detail", report.Detail);
        });
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, json).ConfigureAwait(false);
    });

    private static string StateOfMoves(NodeParts node, Ring ring, MoveReport report) =>
        Findings.RecoveryNeeded(ring.Document) is { } needed ? $"blocked: strong keys wait for '{needed.Command}'"
        : ring.IsMoving ? (node.Administration.Moves!.IsPaused ? "paused" : "moving")
        : report.HoldsOnlyItsOwn ? "done: every partition is where it belongs"
        : "nearly done: this node has copies to hand on or to delete";

    /// <summary>Shows the conflict policy of each key prefix. The empty prefix stands for all keys that no other prefix matches.</summary>
    private static Task RulesAsync(HttpContext http) => GuardAsync(http, (_, ring) => HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(body =>
    {
        body.WriteNumber("ringEpoch", ring.Epoch);
        body.WriteStartArray("rules");
        var rules = ring.Document.ConflictRules;
        if (!rules.Any(rule => rule.Prefix.IsEmpty)) rules = rules.Add(new ConflictRule([], ring.Conflicts.Of([])));
        foreach (var rule in rules.OrderBy(rule => Convert.ToHexString(rule.Prefix.AsSpan()), StringComparer.Ordinal))
        {
            body.WriteStartObject();
            KvJson.Bytes(body, "prefix", rule.Prefix.AsSpan());
            body.WriteString("policy", ConflictPolicies.NameOf(rule.Policy));
            body.WriteEndObject();
        }

        body.WriteEndArray();
        WritePendingRules(body, ring.Document);
    })));

    /// <summary>Lists the prefixes whose strong rule is committed but not yet in effect.</summary>
    private static void WritePendingRules(Utf8JsonWriter body, RingDocument ring)
    {
        body.WriteStartArray("pendingRules");
        foreach (var rule in ring.ConflictRules.Where(rule => ConflictPolicies.IsBecoming(rule.Policy)))
            body.WriteStringValue(Encoding.UTF8.GetString(rule.Prefix.AsSpan()));
        body.WriteEndArray();
    }

    private static Task AnswerAsync(HttpContext http, RingDocument ring) => HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(body =>
    {
        body.WriteNumber("ringEpoch", ring.Epoch);
        body.WriteNumber("moves", ring.Partitions.Sum(partition => RingMoves.ArrivalsOf(partition).Count()));
        WritePendingRules(body, ring);
    }));

    private static Task GuardAsync(HttpContext http, Func<NodeParts, Ring, Task> handle) => HttpDoor.GuardAsync(http, async () =>
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Context.Ring is not { } ring || node.Administration.Changes is null || node.Administration.Moves is null)
        {
            await HttpDoor.FailAsync(http, new NotReady($"it waits for {node.Life.WaitingFor}")).ConfigureAwait(false);
            return;
        }

        try
        {
            await handle(node, ring).ConfigureAwait(false);
        }
        catch (RingChangeException refused)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, KvJson.Error("RingChange", refused.Message)).ConfigureAwait(false);
        }
    });

    private static string Text(IQueryCollection query, string name) => query.TryGetValue(name, out var text) && text.ToString().Length > 0
        ? text.ToString()
        : throw new BadHttpInput($"'{name}' is missing.");

    /// <summary>Reads a change of a conflict rule. Its prefix is bytes like a key, and may be empty. The policy <c>none</c> removes the rule.</summary>
    private static RuleEdit Rule(HttpContext http)
    {
        if (!RequestTarget.TryParse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, "/cluster/plan:rule", out var target, out var fault))
            throw new BadHttpInput(fault);
        var prefix = target.BytesOf("prefix") ?? throw new BadHttpInput("'prefix' is missing.");
        if (prefix.Length > KeyLimits.MaximumBytes) throw new BadHttpInput($"'prefix' is longer than a key, which has at most {KeyLimits.MaximumBytes} bytes.");
        var name = target.TextOf("policy") ?? "";
        if (name == "none") return new RuleEdit([.. prefix], null);
        return ConflictPolicies.TryParse(name, out var policy)
            ? new RuleEdit([.. prefix], policy)
            : throw new BadHttpInput($"'policy' is '{name}'; it must be {ConflictPolicies.Choice}, or none to remove the rule.");
    }

    private static int Number(IQueryCollection query, string name) =>
        int.TryParse(Text(query, name), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new BadHttpInput($"'{name}' is '{query[name]}'; it must be a number.");

    private static ReplicasEdit Replicas(IQueryCollection query)
    {
        try
        {
            _ = Text(query, "count");
            return ReplicasEdit.Parse(query["count"]!);
        }
        catch (FormatException fault)
        {
            throw new BadHttpInput(fault.Message);
        }
    }

    private static RingMember Member(NodeParts node, string name) =>
        node.Context.Ring!.Document.Members.LastOrDefault(member => member.Name == name && member.State != RingMemberState.Removed)
        ?? throw new RingChangeException($"There is no member '{name}'.");

    private static PlaceEdit Place(NodeParts node, IQueryCollection query)
    {
        var member = Member(node, Text(query, "node"));
        return new PlaceEdit(
            member.Name,
            PlaceName(query, "dataCenter") ?? member.DataCenter,
            PlaceName(query, "rack") ?? member.Rack);
    }

    private static string? PlaceName(IQueryCollection query, string name) => !query.TryGetValue(name, out var text) ? null
        : NodeSettings.IsPlaceName(text.ToString()) ? text.ToString()
        : throw new BadHttpInput($"'{name}' holds a control character; it must be plain text.");

    /// <summary>Finds a node by its name among those that have introduced themselves and are not in the ring.</summary>
    private static MemberCard Card(NodeParts node, string name)
    {
        var outside = node.Peers.Waiting.Outside(node.Context.Ring);
        return outside.LastOrDefault(waiting => waiting.Name == name)?.Card ?? throw new RingChangeException(
            $"No node called '{name}' waits outside of the ring. {(outside.Length == 0 ? "None does" : $"There {(outside.Length == 1 ? "is" : "are")} {string.Join(", ", outside.Select(waiting => waiting.Name))}")}; start it with the seed nodes of this cluster.");
    }

    private static void Write(Utf8JsonWriter body, NodeParts node, IReadOnlyList<RingEdit> edits, RingPlan plan)
    {
        var ring = node.Context.Ring!;
        body.WriteNumber("ringEpoch", plan.Before.Epoch);
        body.WriteStartArray("edits");
        foreach (var edit in edits) body.WriteStringValue(edit.TextIn(ring));
        body.WriteEndArray();
        if (plan.Obstacle is { } obstacle) body.WriteString("warning", $"This plan cannot be committed yet. {obstacle}");
        else if (Findings.RecoveryNeeded(plan.After) is { } needed) body.WriteString("warning", $"{needed.What} Run: {needed.Command}");
        body.WriteStartArray("waiting");
        foreach (var waiting in node.Peers.Waiting.Outside(ring)) body.WriteStringValue(waiting.Name);
        body.WriteEndArray();
        body.WriteStartArray("members");
        foreach (var share in plan.Shares)
        {
            body.WriteStartObject();
            body.WriteString("name", share.Member.Name);
            body.WriteString("state", share.Member.State.ToString().ToLowerInvariant());
            body.WriteNumber("weight", share.Member.Weight);
            body.WriteNumber("before", share.Before);
            body.WriteNumber("after", share.After);
            body.WriteEndObject();
        }

        body.WriteEndArray();
        body.WriteStartArray("streams");
        foreach (var stream in plan.Streams)
        {
            body.WriteStartObject();
            body.WriteString("from", stream.Source.Name);
            body.WriteString("to", stream.Target.Name);
            body.WriteNumber("partitions", stream.Partitions);
            body.WriteEndObject();
        }

        body.WriteEndArray();
        var each = BytesPerPartition(node, ring);
        var (now, meanwhile) = plan.FailuresSurvived;
        // The plan knows the ring only. Members that are away now are failures already.
        var left = RingHealth.FailuresSurvivable(node.Context, node.Peers);
        body.WriteNumber("replicas", plan.After.Replicas);
        body.WriteNumber("writeQuorum", plan.After.WriteQuorum);
        body.WriteNumber("readQuorum", plan.After.ReadQuorum);
        body.WriteNumber("moves", plan.Moves);
        body.WriteNumber("bytes", plan.Moves * each);
        body.WriteNumber("seconds", Math.Ceiling(plan.Time(each, node.Context.Settings.Transfers.BytesPerSecond).TotalSeconds));
        body.WriteNumber("failuresSurvivable", Math.Min(now, left));
        body.WriteNumber("failuresSurvivableMeanwhile", Math.Min(meanwhile, left));
    }

    /// <summary>The mean size of the partitions that this node owns, as an estimate for all.</summary>
    private static long BytesPerPartition(NodeParts node, Ring ring)
    {
        var shape = new LeafShape(node.Context.Settings.Repair.LeafBits);
        var partitions = ring.Document.Partitions.Length;
        var owned = Enumerable.Range(0, partitions).Where(partition => ring.OwnerIdsOf(partition).Contains(node.Context.Self)).ToList();
        if (owned.Count == 0) return 0;
        return owned.Sum(partition =>
        {
            var (from, until) = shape.RowsOf(shape.RangeOf(partition, partitions));
            return node.Disk.Stores.Sum(store => store.ApproximateSize(from, until));
        }) / owned.Count;
    }
}
