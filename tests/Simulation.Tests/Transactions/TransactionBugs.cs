using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs in the transaction protocol.</summary>
public enum TransactionBug
{
    None,
    ReadPassesIntent,
    ValidationPrecedesStage,
    ValidationPassesIntent,
    MissingKeyHasNoRevision,
    StageIgnoresRevision,
    StageHasNoWriteId,
    ResolveAppliesAnyIntent,
    RecoveryKeepsDecisionKey,
    UncertainDecisionIsRolledBack,
    UnresolvedDecisionKeyIsReused,
    UnresolvedDecisionKeyIsRetired,
    ExpiryDropsIntent,
    PurgeDropsIntent,
    RetryIgnoresReceipt,
    FailedRetryLeavesNoReceipt,

    /// <summary>The effect of a missing age check, and of trusting a clock that has jumped ahead.</summary>
    RequestOutlivesReceipt,
    ListingPassesIntent,
    NoBeforeImage,
    WriteDropsBeforeImage,
    ReleasedProposerDropsIntent,
    MoveDropsIntent,
    RuleChangeSkipsDrain,
    IntentIsNeverRecovered,
    PipelineIsReordered,
    SweepOverlooksRename,
    TrimLeavesNoAnchor,
    ForwardedRequestIsNotSettled,
    SettlingLeavesNoReceipt,
    VectorTrustsOneReplica,
    VectorPassesIntent,
    PipelineKeepsLaterKeys,
    ChainTrustsCarriedValue,

    /// <summary>Also the effect of a resolve that is acknowledged before it is durable.</summary>
    ChainReusesDecisionEarly,
    RecoverySkipsKeyList,

    /// <summary>Also the effect of a backup that does not check its flags.</summary>
    OutageKeepsSnapshotFlag,
}

/// <summary>Plants a bug by changing the requests and responses of the shipped code.</summary>
internal sealed class TransactionBugs(TransactionRun run, TransactionBug bug)
{
    private readonly Dictionary<(SimNode, Token), ClientReply> _firstReads = [];
    private readonly Dictionary<(SimNode, Token), Found> _listed = [];

    public TransactionBug Bug => bug;

    /// <summary>The other bugs are planted in requests for single keys, which vectored reads would bypass.</summary>
    public bool IsInVectorReads => bug is TransactionBug.VectorTrustsOneReplica or TransactionBug.VectorPassesIntent
        or TransactionBug.PipelineKeepsLaterKeys;

    public bool IsInChains => bug is TransactionBug.ChainTrustsCarriedValue or TransactionBug.ChainReusesDecisionEarly;

    /// <summary>True for a stage that follows the previous commit's resolve of its key.</summary>
    public static bool IsChained(StepVector vector, int index) =>
        index > 0 && vector.Steps[index] is StageIntent stage && stage.Key.Span.SequenceEqual(vector.Steps[index - 1].Key.Span);

    public WriteId WriteIdOf(WriteId id) => (bug, id.IsRetry) switch
    {
        (TransactionBug.RetryIgnoresReceipt, true) => id with { Source = run.Simulation.Chance.Guid() },
        (TransactionBug.FailedRetryLeavesNoReceipt, true) => id.AsFirst(),
        _ => id,
    };

    public WriteRequest DelayedCopyOf(WriteRequest step) => (bug, step) switch
    {
        (TransactionBug.StageHasNoWriteId, StageIntent) => step with { WriteId = null },
        (TransactionBug.ResolveAppliesAnyIntent, ResolveIntent resolve) when Stored(step.Key).Intent is { } intent => resolve with { Attempt = intent.Attempt },
        _ => step,
    };

    /// <summary>Sends a client's single-key request.</summary>
    public async Task<ClientReply> SendSingleAsync(SimNode node, ClientRequest request)
    {
        if (bug == TransactionBug.ReadPassesIntent && request is Get && PastIntent(request) is { } old) return old;
        if (bug == TransactionBug.ReleasedProposerDropsIntent && request is WriteRequest) await DropIntentAsync(node, request.Key);
        var reply = await node.Transactions.RouteAsync(request);
        if (bug == TransactionBug.WriteDropsBeforeImage && reply is WriteDone && Stored(request.Key).Image is { } image)
            await node.Transactions.RouteAsync(new ResolveIntent(request.Key, default, isCommitted: false) { EndedSnapshot = image.Snapshot });
        return reply;
    }

    public async Task<ClientReply> SendStepAsync(SimNode node, ClientRequest step, Func<ClientRequest, Task<ClientReply>> send)
    {
        if (bug == TransactionBug.None) return await send(step);
        var isDecision = TransactionKeys.DecisionOf(step.Key.Span) is not null;
        var reply = await send(Changed(step, isDecision));
        if (step is ReadKey { IsValidation: false }) _firstReads[(node, Token.Of(step.Key.Span))] = reply;
        if (step is StageIntent && LosesIntent(step.Key)) await DropIntentAsync(node, step.Key);
        return (bug, step, reply) switch
        {
            (TransactionBug.ValidationPrecedesStage, ReadKey { IsValidation: true }, _) => _firstReads[(node, Token.Of(step.Key.Span))],
            (TransactionBug.ValidationPassesIntent, ReadKey, KeyRead { Status: StepStatus.Conflict }) => PastIntent(step) ?? reply,
            (TransactionBug.MissingKeyHasNoRevision, ReadKey, KeyRead { Status: StepStatus.Done, Value: null }) => new KeyRead(0),
            (TransactionBug.RecoveryKeepsDecisionKey, Delete, _) when !run.IsHealed => new Deleted(default, "", ""),
            (TransactionBug.UncertainDecisionIsRolledBack, Put, RequestTimeout) => new PreconditionFailed("", "") { IsRecorded = true },
            (TransactionBug.UnresolvedDecisionKeyIsReused, ResolveIntent, RequestFailure) => new KeyRead(0),
            (TransactionBug.IntentIsNeverRecovered, Get, _) when isDecision => new BadRequest("ignored"),
            (TransactionBug.RecoverySkipsKeyList, ReadKey, KeyRead { Value: not null } list) when KeyLists.Contains(step.Key) =>
                list with { Value = new StoredValue(default) },
            (TransactionBug.SweepOverlooksRename, Get, _) when CollectionKeys.Contains(step.Key.Span) => _listed.GetValueOrDefault((node, Token.Of(step.Key.Span))) ?? reply,
            _ => reply,
        };
    }

    public async Task<ClientReply> ReadTogetherAsync(SimNode node, ReadKeys read, Func<IProtocolMessage, Task<ClientReply>> send)
    {
        var reply = await send(read);
        if (reply is not KeysRead keys) return reply;
        foreach (var (index, key) in read.Keys.Index())
        {
            if (bug == TransactionBug.PipelineKeepsLaterKeys && !read.IsStep && keys.Registers[index] is null)
            {
                // The key is read on its own, which waits for its intent. The keys after it keep their values from the snapshot.
                await send(new ReadKey(key) { IsFromNode = true });
                keys.Registers[index] = (await send(new ReadKeys([key])) as KeysRead)?.Registers[0];
            }

            if (bug == TransactionBug.VectorPassesIntent && Stored(key) is { Intent: not null } staged)
                keys.Registers[index] ??= staged with { Intent = null };
            if (bug == TransactionBug.VectorTrustsOneReplica && node.Disk.RowOf(RowKey.Of(key.Span)) is { } row
                && RegisterCodec.Decode(row.Value).Register is { Intent: null } local)
                keys.Registers[index] ??= local;
        }

        return keys;
    }

    public Task<ClientReply> SendVectorAsync(StepVector vector, Func<StepVector, Task<ClientReply>> send)
    {
        var steps = vector.Steps.ToArray();
        var isChain = steps.Any(step => step is StageIntent) && steps.Any(step => step is ResolveIntent);
        for (var index = 0; index < steps.Length; index++)
        {
            if (bug == TransactionBug.ChainTrustsCarriedValue && IsChained(vector, index))
                steps[index] = (StageIntent)steps[index] with { ExpectedTag = null };
            var isStagedNext = index + 1 < steps.Length && IsChained(vector, index + 1);
            // The resolve does nothing, but its sender believes that the decision is no longer needed.
            if (bug == TransactionBug.ChainReusesDecisionEarly && isChain && steps[index] is ResolveIntent resolve && !isStagedNext)
                steps[index] = resolve with { Attempt = default };
        }

        return send(vector with { Steps = [.. steps] });
    }

    /// <summary>A response that replaces a step; null to send the step.</summary>
    public ClientReply? Shortcut(ClientRequest step) => bug == TransactionBug.ListingPassesIntent && step is Get ? PastIntent(step) : null;

    /// <summary>Called with the keys that a sweep has listed.</summary>
    public void OnListed(SimNode node, KeyPage page)
    {
        foreach (var row in page.Rows) _listed[(node, Token.Of(row.Key.Span))] = row.Row;
        if (bug != TransactionBug.UnresolvedDecisionKeyIsRetired) return;
        foreach (var row in page.Rows) _ = node.Transactions.RouteAsync(new Delete(row.Key) { IsFromNode = true });
    }

    private ClientRequest Changed(ClientRequest step, bool isDecision) => (bug, step) switch
    {
        (TransactionBug.MissingKeyHasNoRevision, ReadKey read) => read with { IsValidation = false },
        (TransactionBug.StageIgnoresRevision, StageIntent stage) => stage with { ExpectedTag = null },
        (TransactionBug.RecoveryKeepsDecisionKey, Delete) when isDecision && !run.IsHealed => new Get(step.Key) { IsFromNode = true },
        (TransactionBug.OutageKeepsSnapshotFlag, Delete) when step.Key.Span.StartsWith([.. TransactionKeys.Snapshot.Span, (byte)'/']) =>
            new Get(step.Key) { IsFromNode = true },
        (TransactionBug.NoBeforeImage, StageIntent stage) => stage with { Intent = stage.Intent with { Snapshot = 0 } },
        (TransactionBug.RequestOutlivesReceipt, StageIntent { Intent.Value: { } value } stage) when TransactionKeys.Contains(step.Key.Span) =>
            stage with { Intent = stage.Intent with { Value = value with { ExpiresAt = 1 } } },
        (TransactionBug.TrimLeavesNoAnchor, StageIntent stage) when step.Key.Span.StartsWith(CollectionKeys.AnchorPrefix) && CollectionKeys.Parse(step.Key.Span)?.Number > 0 =>
            stage with { Intent = stage.Intent with { Value = null } },
        (TransactionBug.SettlingLeavesNoReceipt, StageIntent stage) when IsEmptyReceipt(stage) => stage with { Intent = stage.Intent with { Value = null } },
        _ => step,
    };

    private static bool IsEmptyReceipt(StageIntent stage) => stage.Key.Span.StartsWith([.. TransactionKeys.Prefix, .. "receipt/"u8])
        && stage.Intent.Value is { } value && Protocol.Wire.ForwardedReplies.Parser.ParseFrom(value.Bytes.Span).Pipelines.Count == 0;

    private bool LosesIntent(ReadOnlyMemory<byte> key) => bug switch
    {
        TransactionBug.ExpiryDropsIntent => Stored(key).ExpiresAtUnixMilliseconds <= new NodeClock(run.Simulation.Events).GetUtcNow().ToUnixTimeMilliseconds(),
        TransactionBug.MoveDropsIntent => run.Simulation.Ring.PartitionAt(run.Simulation.Ring.PartitionOf(Token.Of(key.Span))).Phase != MovePhase.None,
        _ => false,
    };

    private Task DropIntentAsync(SimNode node, ReadOnlyMemory<byte> key) =>
        Stored(key).Intent is { } intent ? node.Transactions.RouteAsync(new ResolveIntent(key, intent.Attempt, isCommitted: false)) : Task.CompletedTask;

    /// <summary>The response to a read that ignores the key's intent; null if it has none.</summary>
    private ClientReply? PastIntent(ClientRequest read) =>
        Stored(read.Key) is { Intent: not null } held ? new RegisterCall(read, _ => { }).Apply(held with { Intent = null }, now: 0).Answer : null;

    private Register Stored(ReadOnlyMemory<byte> key) => run.Simulation.Nodes.Select(node => node.Disk.RowOf(RowKey.Of(key.Span))).OfType<Row>()
        .Select(row => RegisterCodec.Decode(row.Value)).MaxBy(record => record.Accepted)?.Register ?? new Register();
}
