using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The state of one client request for a strong key inside a <see cref="RegisterCoordinator"/>.</summary>
/// <param name="request">A <see cref="Get"/>, a <see cref="ReadKey"/> or a <see cref="WriteRequest"/>.</param>
/// <param name="reply">Receives the response. Not called if the request is abandoned first.</param>
/// <param name="contextOf">Builds the causal context to return with a register; null to return none.</param>
internal sealed class RegisterCall(ClientRequest request, Action<ClientReply> reply, Func<Register, ReadOnlyMemory<byte>>? contextOf = null)
{
    public ClientRequest Request { get; } = request;

    /// <summary>
    /// The ordinary writes that the client has seen, if its context predates the key becoming strong; otherwise null. The write takes
    /// effect only if there has been no other write since.
    /// </summary>
    public VersionVector? Seen { get; init; }

    /// <summary>The largest size to which a <see cref="MergeableUpdate"/> may grow the value.</summary>
    public int ValueBytesLimit { get; init; } = int.MaxValue;

    /// <summary>When to stop waiting for slow replicas, in monotonic milliseconds. If null, the coordinator sets its default.</summary>
    public long? Deadline { get; set; }

    /// <summary>True once the response was sent or the client stopped waiting. In the latter case, a write may still take effect.</summary>
    public bool IsOver { get; set; }

    /// <summary>True once a write may have taken effect: it is a client retry, or replicas were asked to accept it.</summary>
    public bool IsRepeated { get; private set; } = request is WriteRequest { WriteId.IsRetry: true };

    /// <summary>The attempt for whose intent the request is waiting; null for none.</summary>
    public AttemptId? Blocker { get; set; }

    /// <summary>The writer of a write or a reservation; null for a read.</summary>
    public Guid? Writer => (Request as WriteRequest)?.WriteId?.Source;

    /// <summary>True for a read that only settles the key, and whose value is not used.</summary>
    public bool IsSettling { get; init; }

    /// <summary>True if the request cannot be applied until an intent has been resolved.</summary>
    public bool WaitsFor(Intent intent) => Request switch
    {
        ResolveIntent or ReadKey { IsValidation: true } => false,
        StageIntent { IsFirstLock: true } first => first.Intent.Attempt != intent.Attempt,
        StageIntent stage => stage.Intent.WaitsFor(intent),
        _ => !IsSettling,
    };

    /// <summary>Records that replicas are being asked to accept this request's result.</summary>
    public void MayTakeEffect() => IsRepeated = Request is WriteRequest;

    /// <summary>Responds to the client, unless the request has already ended.</summary>
    public void Respond(ClientReply result)
    {
        if (IsOver) return;
        IsOver = true;
        reply(result);
    }

    /// <summary>Returns the register after this request, and the response to send once the replicas have accepted it.</summary>
    /// <param name="held">The register.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <param name="terms">What the coordinator knows about the lease, for an <see cref="Acquire"/>.</param>
    public (Register Next, ClientReply Answer) Apply(Register held, long now, LeaseTerms terms = default)
    {
        if (Request is ITransactionStep step) return RegisterIntents.Apply(step, held.At(now), now);
        if (Request is Reserve || Request is not WriteRequest write)
        {
            var read = held.At(now);
            return (read, Shown(read, now));
        }

        if (held.Before is { Versions: [var inherited] } && IsAttemptOf(write, inherited))
        {
            var context = ContextOf(held);
            return (held, write is Put ? new Written(context, held.ETag, held.Version) : new Deleted(context, held.ETag, held.Version));
        }

        if (Seen is not null && !(held.At(now).Before is { } before && before.Siblings.All(version => Seen.Covers(version.Dot))))
            write = write with { Condition = WriteCondition.Never };
        var (next, result) = held.Apply(write, IsRepeated, now, isLeaseOver: terms.RemainingMilliseconds == 0, terms, ValueBytesLimit);
        return (next, result switch
        {
            { IsMade: true } when write is MergeableUpdate update => Updated(update, next),
            { IsMade: true } done => Done(write, done),
            { Unfit: UnfitValueReason.WrongType } when write is MergeableUpdate update => update.Type.MismatchWith(ContentTypesOf(held)),
            { Unfit: { } reason } => new UnfitValue(reason),
            { Number: > 0 and var bytes } => new ValueTooLarge(bytes, ValueBytesLimit),
            { IsHeld: true } => Held(held, terms),
            { } refused => Refused(write.Condition.Kind, refused.Revision) with { IsRecorded = write.WriteId is { IsRetry: true } },
            // This is the only attempt, so the write has not taken effect, and never will under this stamp.
            null when !IsRepeated => new StaleWrite(next.StampToExceed(now)),
            null => RequestTimeout.OfExpiredWriteId(),
        });
    }

    /// <summary>Builds the response to a read.</summary>
    public ClientReply Shown(Register register, long now)
    {
        if (register.IsDeleted && Request is Reserve) return new NoValue(register.Revision);
        if (register.IsDeleted) return new NotFound(ContextOf(register));
        var omitsMetadata = Request.OmitsMetadata && register.Before is null;
        var version = omitsMetadata ? "" : register.Version;
        ImmutableArray<VersionedValue> versions = register.Before is { } before
            ? InheritedVersions(before, version, DateTimeOffset.FromUnixTimeMilliseconds(now))
            :
            [
                new VersionedValue(register.Value, register.ContentType, IsDeleted: false, version)
                {
                    WrittenAt = new HybridTimestamp(register.WrittenBy.Number),
                    ExpiresAtUnixMilliseconds = register.ExpiresAtUnixMilliseconds,
                    TimeToLive = register.ExpiresAtUnixMilliseconds is { } end ? TimeSpan.FromMilliseconds(end - now) : null,
                },
            ];
        return omitsMetadata
            ? new Found(versions, default, "", "", IsSloppy: false)
            : new Found(versions, ContextOf(register), register.ETag, version, IsSloppy: false);
    }

    private static ImmutableArray<VersionedValue> InheritedVersions(Record before, string revision, DateTimeOffset now) =>
        [.. before.Versions.Select((version, place) => VersionedValue.Of(version, $"{revision}.{place + 1}", now))];

    /// <summary>True if an earlier attempt of the write created a version while the key was still ordinary.</summary>
    private static bool IsAttemptOf(WriteRequest write, Sibling version) =>
        write is (Put or Delete) and { WriteId: { IsRetry: true } id }
            && (version.WriteId.IsSameWriteAs(id) || version.WriteId.IsSameWriteAs(id.StoredForm));

    private WriteDone Done(WriteRequest write, RegisterResponse done)
    {
        if (write is Put { OmitsMetadata: true }) return new Written(default, "", "");
        // Use the write's own revision: by the time of a retry, the register may hold a value that this client has not seen.
        var context = ContextOf(new Register { Revision = done.Revision, IsDeleted = write is Delete or Release });
        var (etag, version) = (Register.ETagOf(done.Revision), Register.VersionOf(done.Revision));
        return write switch
        {
            Put => new Written(context, etag, version),
            Add => new Added(done.Number, context, etag, version),
            Acquire => new Acquired(done.Number, context, etag, version),
            _ => new Deleted(context, etag, version),
        };
    }

    /// <summary>A retry gets the current value, or nothing if the key has been deleted or replaced since.</summary>
    private Updated Updated(MergeableUpdate update, Register register)
    {
        if (update.OmitsMetadata) return new Updated(default, default, "", "");
        if (register.IsDeleted) return Protocol.Updated.WithoutValue(update, ContextOf(register));
        return register.ContentType == update.Type.ContentType()
            ? new Updated(register.Value, ContextOf(register), register.ETag, register.Version)
            : new Updated(default, default, "", "");
    }

    private static List<string> ContentTypesOf(Register register) => register.Before is { } before
        ? [.. before.Versions.Where(version => !version.IsTombstone).Select(version => version.ContentType)]
        : [register.ContentType];

    private static LeaseHeld Held(Register register, LeaseTerms terms)
    {
        var isReserved = terms is { RemainingMilliseconds: 0, WaitersAhead: > 0 };
        var name = register.Lease is null || isReserved ? "" : Encoding.UTF8.GetString(register.Value.Span);
        return new LeaseHeld(name, TimeSpan.FromMilliseconds(isReserved ? LeaseQueues.SilenceMilliseconds : terms.RemainingMilliseconds))
        {
            WaitersAhead = terms.WaitersAhead,
            IsAgeUnknown = terms.IsAgeUnknown && !isReserved,
        };
    }

    private static RequestFailure Refused(WriteConditionKind condition, ulong revision)
    {
        var (etag, version) = revision == 0 ? ("", "") : (Register.ETagOf(revision), Register.VersionOf(revision));
        return condition == WriteConditionKind.VersionIs ? new VersionMismatch(etag, version) : new PreconditionFailed(etag, version);
    }

    private ReadOnlyMemory<byte> ContextOf(Register register) => contextOf?.Invoke(register) ?? default;
}
