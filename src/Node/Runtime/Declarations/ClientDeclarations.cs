using System.Collections.Immutable;
using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Responds to the <see cref="Declare"/> requests of applications. It ignores the staged edits. Thread-safe.</summary>
internal sealed class ClientDeclarations(NodeParts node)
{
    private const int RunningLimit = 256;

    private const string NoRights = "The client does not have the admin right to all keys, so it can only check.";

    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMilliseconds(500);

    private int _running;

    /// <summary>Responds to a client on a lane. As under <c>/cluster</c>, a loopback node without protection trusts its machine.</summary>
    public Task<ClientReply> HandleAsync(Declare request, Caller caller, IPAddress? source)
    {
        var isOpen = node.Context.Access.Mode != AccessMode.Enforced && node.Context.Settings.Security.TrustsLocalCallers;
        var isLocal = caller.Kind == CallerKind.Anonymous && source is not null && IPAddress.IsLoopback(source);
        return HandleAsync(request, caller, source, isAdmin: caller.Has(AccessRight.Admin, []) || (isOpen && isLocal));
    }

    public async Task<ClientReply> HandleAsync(Declare request, Caller caller, IPAddress? source, bool isAdmin)
    {
        if (Declaration.Validate(request.Declarations) is { } problem) return new BadRequest(problem);
        if (node.Lifecycle.Phase == NodePhase.Stopping) return new NotReady("it is stopping");
        if (node.Lifecycle.Phase != NodePhase.Serving || node.Context.Ring is not { } ring)
            return new NotReady($"it is waiting for {node.Lifecycle.WaitingFor}");
        try
        {
            if (Interlocked.Increment(ref _running) > RunningLimit) return new NotReady("too many clients are declaring at once");
            // The caller may be an event loop, which must not plan a ring.
            return new Declared(await Task.Run(() => UnmetAsync(request, ring.Document, caller, source, isAdmin)).ConfigureAwait(false));
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private async Task<ImmutableArray<UnmetDeclaration>> UnmetAsync(
        Declare request, RingDocument ring, Caller caller, IPAddress? source, bool isAdmin)
    {
        var plan = DeclarationPlan.Of(request.Declarations, ring);
        if (plan.IsSatisfied) return await PendingAsync(plan.Wanted, ring).ConfigureAwait(false);
        if (request.IsCheckOnly || plan.Conflicts.Count > 0) return plan.Unmet();
        if (DeclarationEdits.RefusalOf(ring, plan.Additions) is { } refusal) return plan.Unmet(reason: refusal);
        if (!isAdmin) return plan.Unmet(reason: NoRights);

        foreach (var addition in plan.Additions)
            node.Context.Access.Audit.AdminAction(caller, source, $"declare {AuditText.Quote(addition.Command)}");
        try
        {
            ring = await node.RingChanges.ProposeAsync(before => DeclarationEdits.AddAll(before, plan.Wanted)).ConfigureAwait(false);
        }
        catch (RingChangeException failure)
        {
            return plan.Unmet(DeclarationState.Undecided, failure.Message);
        }

        plan = DeclarationPlan.Of(plan.Wanted, ring);
        return plan.IsSatisfied ? await PendingAsync(plan.Wanted, ring).ConfigureAwait(false) : plan.Unmet();
    }

    private async Task<ImmutableArray<UnmetDeclaration>> PendingAsync(ImmutableArray<Declaration> wanted, RingDocument ring)
    {
        var policies = new ConflictPolicies(ring);
        var reason = RuleChange.WhyPending(ring, node.Peers.IsReachable) ?? "The nodes are converting the keys.";
        var rules = wanted.OfType<RuleDeclaration>().Where(rule => policies.Of(rule.PrefixBytes.AsSpan()) != rule.Policy);
        return
        [
            .. rules.Select(rule => new UnmetDeclaration(rule, DeclarationState.Pending, reason)),
            .. await UnreadyAsync([.. wanted.OfType<IndexDeclaration>()]).ConfigureAwait(false),
        ];
    }

    private async Task<IEnumerable<UnmetDeclaration>> UnreadyAsync(List<IndexDeclaration> wanted)
    {
        if (wanted.Count == 0) return [];
        var ring = node.Context.Ring!;
        var gathering = (Task)node.Reports.GatherAsync(ring, withHistory: false);
        // A member that hangs must not use up the client's timeout. Its previous report counts.
        await gathering.WaitAsync(ReportTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var indexes = IndexMonitor.Describe(node, ring).ToDictionary(index => index.Name);
        return
            from declaration in wanted
            let index = indexes.GetValueOrDefault(declaration.Name) ?? new IndexInfo { Name = declaration.Name }
            where !index.IsReady
            select new UnmetDeclaration(declaration, DeclarationState.Pending, IndexSummary.Describe(index));
    }
}
