using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>Routes that stage, preview and commit ring changes, and control the resulting partition moves.</summary>
internal static class ChangeEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/plan", http => HandleAsync(http, (_, _) => { }));
        routes.MapPost("/cluster/plan:clear", http => HandleAsync(
            http, (node, ring) => Clear(node, ring, http.Request.Query["edit"].ToString())));
        Stage("join", (node, query) => new JoinEdit(Card(node, Text(query, "node"))));
        Stage("leave", (_, query) => new LeaveEdit(Text(query, "node")));
        Stage("remove", (_, query) => new RemoveEdit(Text(query, "node")));
        Stage("weight", (_, query) => new WeightEdit(Text(query, "node"), Number(query, "weight")));
        Stage("move", (node, query) => Place(node, query));
        Stage("partitions", (_, query) => new PartitionsEdit(Number(query, "count")));
        Stage("replicas", (_, query) => Replicas(query));
        routes.MapPost("/cluster/plan:rule", http => HandleAsync(
            http, (node, ring) => node.RingChanges.Staged.Add(ring.Document, Rule(http), node.Peers.Features)));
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
            $"/cluster/plan:{verb}",
            http => HandleAsync(
                http, (node, ring) => node.RingChanges.Staged.Add(ring.Document, edit(node, http.Request.Query), node.Peers.Features)));
    }

    /// <summary>Updates the staged edits and responds with the resulting plan.</summary>
    private static Task HandleAsync(HttpContext http, Action<NodeParts, Ring> update) => GuardAsync(http, (node, ring) =>
    {
        update(node, ring);
        var edits = node.RingChanges.Staged.All;
        var plan = RingPlan.Of(ring.Document, edits);
        return HttpDoor.OkAsync(http, PlanDescription.Of(node, edits, plan, withRing: http.Request.Query["ring"] == "true"));
    });

    /// <summary>Discards the staged edit with the given text, or all edits if the text is empty.</summary>
    private static void Clear(NodeParts node, Ring ring, string text)
    {
        var staged = node.RingChanges.Staged;
        if (text.Length == 0) staged.Remove(staged.All);
        else if (staged.All.FirstOrDefault(edit => edit.TextIn(ring) == text) is { } named) staged.TakeBack(ring.Document, named);
        else throw new RingChangeException($"'{text}' is not staged.");
    }

    private static Task CommitAsync(HttpContext http) => GuardAsync(http, async (node, _) =>
    {
        var edits = node.RingChanges.Staged.All;
        if (edits.Count == 0) throw new RingChangeException("Nothing is staged.");
        var decided = await node.RingChanges.ProposeAsync(before => RingChange.Apply(before, edits), http.RequestAborted)
            .ConfigureAwait(false);
        node.RingChanges.Staged.Remove(edits);
        await CommittedAsync(http, decided).ConfigureAwait(false);
    });

    private static Task DecideAsync(HttpContext http, RingUpdate change) => GuardAsync(http, async (node, _) =>
    {
        var decided = await node.RingChanges.ProposeAsync(change, http.RequestAborted).ConfigureAwait(false);
        await CommittedAsync(http, decided).ConfigureAwait(false);
    });

    private static Task RecoverAsync(HttpContext http) => GuardAsync(http, async (node, ring) =>
    {
        var lost = http.Request.Query["lost"].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries);
        var isRestored = http.Request.Query["restored"] == "true";
        if (lost.Length == 0 == !isRestored)
        {
            throw new RingChangeException(
                "Specify either the lost members (lost=n1,n2) or that the cluster was restored from a backup (restored=true).");
        }

        var features = node.Peers.Features;
        var next = isRestored
            ? RingRecovery.AfterRestore(ring.Document, features.AllKnow(NodeFeature.StrongRecovery))
            : RingRecovery.AfterLoss(ring.Document, [.. lost.Where(name => !HasRunningSuccessor(node, ring, name))]);
        if (features.ObstacleTo(ring.Document, next) is { } obstacle)
        {
            // A survivor that runs an older release would vote on strong keys before their state has been recovered.
            if (ring.Conflicts.HasStrong) throw new RingChangeException(obstacle);
            // The first release cannot use a ring whose replication factor exceeds the number of nodes.
            next = RingChange.Recovered(ring.Document, lost, isLowered: true);
        }

        next = RingRecovery.WithRevisionFloor(next, node.Context.Time.GetUtcNow(), node.Context.Settings.MinimumFencingToken);
        node.RingChanges.Force(next);
        await CommittedAsync(http, next).ConfigureAwait(false);
    });

    /// <summary>True if a lost member was replaced by a reachable node of the same name, which a recovery must keep.</summary>
    private static bool HasRunningSuccessor(NodeParts node, Ring ring, string name) =>
        ring.Document.Members.Any(member => member.Name == name && member.State == RingMemberState.Lost)
        && ring.Members.Any(member => member.Name == name && node.Peers.IsReachable(member.ReplicaId));

    private static Task MovesAsync(HttpContext http, Action<NodeMoves> update) => GuardAsync(http, async (node, ring) =>
    {
        var moves = node.Moves;
        update(moves);
        var report = moves.Report(node.Context.Self, node.Disk.AppliedRing.Epoch);
        var progress = await MoveProgressDescription.GatherAsync(node, ring).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, new MovesResponse
        {
            Node = node.Context.Settings.Name,
            State = StateOfMoves(node, ring, report),
            RingEpoch = ring.Epoch,
            Paused = moves.IsPaused,
            Partitions = ring.Document.Partitions.Length,
            PartitionsWanted = ring.Document.PartitionsWanted != 0 ? ring.Document.PartitionsWanted : null,
            Pending = ring.PartitionsIn(MovePhase.Pending),
            Moved = ring.PartitionsIn(MovePhase.Moved),
            PulledBytes = report.PulledBytes,
            HoldsOnlyItsOwn = report.HoldsOnlyItsOwn,
            Detail = report.Detail,
            Progress = progress,
        }).ConfigureAwait(false);
    });

    private static string StateOfMoves(NodeParts node, Ring ring, MoveReport report) =>
        Findings.RecoveryNeeded(ring.Document) is { } needed ? $"blocked: strong keys are waiting for '{needed.Command}'"
        : ring.IsMoving ? (node.Moves.IsPaused ? "paused" : "moving")
        : report.HoldsOnlyItsOwn ? "done: every partition is where it belongs"
        : "nearly done: this node still has data to hand off or delete";

    /// <summary>Lists the conflict policy of each key prefix. The empty prefix is the default and is always listed.</summary>
    private static Task RulesAsync(HttpContext http) => GuardAsync(http, (_, ring) =>
    {
        var rules = ring.Document.ConflictRules;
        if (!rules.Any(rule => rule.Prefix.IsEmpty)) rules = rules.Add(new ConflictRule([], ring.Conflicts.Of([])));
        var sorted = rules.OrderBy(rule => Convert.ToHexString(rule.Prefix.AsSpan()), StringComparer.Ordinal);
        return HttpDoor.OkAsync(http, new RulesResponse
        {
            RingEpoch = ring.Epoch,
            Rules = [.. sorted.Select(Describe)],
            PendingRules = PendingRules(ring.Document),
        });
    });

    private static RuleInfo Describe(ConflictRule rule) => new()
    {
        Prefix = ApiJson.TextOf(rule.Prefix.AsSpan()),
        Prefix64 = ApiJson.Base64Of(rule.Prefix.AsSpan()),
        Policy = ConflictPolicies.NameOf(rule.Policy),
    };

    /// <summary>Lists the prefixes whose strong rule is committed but not yet in effect.</summary>
    private static string[] PendingRules(RingDocument ring) =>
    [
        .. ring.ConflictRules.Where(rule => ConflictPolicies.IsBecoming(rule.Policy))
            .Select(rule => Encoding.UTF8.GetString(rule.Prefix.AsSpan())),
    ];

    private static Task CommittedAsync(HttpContext http, RingDocument ring) => HttpDoor.OkAsync(http, new CommitResponse
    {
        RingEpoch = ring.Epoch,
        Moves = ring.Partitions.Sum(partition => RingMoves.ArrivalsOf(partition).Count()),
        PendingRules = PendingRules(ring),
    });

    private static Task GuardAsync(HttpContext http, Func<NodeParts, Ring, Task> handle) => HttpDoor.GuardAsync(http, async () =>
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Lifecycle.ActiveRing is not { } ring)
        {
            await HttpDoor.NotReadyAsync(http, node).ConfigureAwait(false);
            return;
        }

        try
        {
            await handle(node, ring).ConfigureAwait(false);
        }
        catch (RingChangeException error)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, ApiJson.Error("RingChange", error.Message)).ConfigureAwait(false);
        }
    });

    private static string Text(IQueryCollection query, string name) => query.TryGetValue(name, out var text) && text.ToString().Length > 0
        ? text.ToString()
        : throw new BadHttpInput($"'{name}' is missing.");

    /// <summary>
    /// Parses a rule edit. Like a key, the prefix can contain any bytes; it can also be empty. The policy <c>none</c> removes the rule.
    /// </summary>
    private static RuleEdit Rule(HttpContext http)
    {
        var raw = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, "/cluster/plan:rule", out var target, out var error)) throw new BadHttpInput(error);
        var prefix = target.BytesOf("prefix") ?? throw new BadHttpInput("'prefix' is missing.");
        if (prefix.Length > KeyLimits.MaximumBytes)
            throw new BadHttpInput($"'prefix' exceeds the maximum key length of {KeyLimits.MaximumBytes} bytes.");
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
        catch (FormatException error)
        {
            throw new BadHttpInput(error.Message);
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
        : throw new BadHttpInput($"'{name}' must not contain control characters.");

    /// <summary>Finds a node that is waiting to join the ring.</summary>
    private static MemberCard Card(NodeParts node, string name)
    {
        var waiting = node.Peers.Waiting.Outside(node.Context.Ring);
        if (waiting.LastOrDefault(candidate => candidate.Name == name)?.Card is { } card) return card;
        var names = waiting.Length == 0 ? "none" : string.Join(", ", waiting.Select(candidate => candidate.Name));
        throw new RingChangeException(
            $"No node named '{name}' is waiting to join (waiting nodes: {names}). Start it with this cluster's seed nodes.");
    }
}
