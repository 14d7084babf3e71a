using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The result of a write to a strong key.</summary>
/// <param name="IsMade">True if the write was applied; false if it was rejected.</param>
/// <param name="Revision">The key's revision after the write; 0 if the write was rejected and the key has no value.</param>
internal readonly record struct RegisterResponse(bool IsMade, ulong Revision)
{
    /// <summary>The sum that an <see cref="Add"/> produced, a lease's fencing token, or the size that made an update too large.</summary>
    public long Number { get; init; }

    /// <summary>Why the stored value is incompatible with the write; null if that was not the reason for the rejection.</summary>
    public UnfitValueReason? Unfit { get; init; }

    /// <summary>True if another holder had the lease.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>Exclusive, time-limited ownership of a key. The key's value is the holder's name.</summary>
/// <param name="Holder">The holder (<see cref="Acquire.Holder"/>).</param>
/// <param name="DurationMilliseconds">How long the lease lasts after its last change, as measured by <see cref="LeaseTimers"/>.</param>
/// <param name="FencingToken">The revision at which the holder acquired the lease.</param>
internal readonly record struct RegisterLease(Guid Holder, long DurationMilliseconds, ulong FencingToken);

/// <summary>A change of a strong key's revision that leaves its value as it is.</summary>
internal sealed record RevisionJump(ulong From, ulong To);

/// <summary>The state that a strong key's replicas agree on: its value, its revision and its recent writes. Immutable.</summary>
/// <remarks>
/// <para>A write is a function of the register (<see cref="Apply"/>), as in CASPaxos (Rystsov, 2018). The replicas agree on the
/// result.</para>
/// <para>A write is identified by its writer and stamp. Clients guarantee that a writer has at most one write per key in flight and that
/// its clock-based stamps only increase, so only each writer's last write must be remembered. The register remembers a bounded number of
/// writers, plus the highest stamp that it has evicted (<see cref="ForgottenUpTo"/>). A write from an unknown writer that does not exceed
/// that stamp may already have taken effect, and is not applied. Clock skew can therefore cause rejections, but never a duplicate
/// write.</para>
/// <para>Expiration is a change like a delete: it takes effect when the replicas agree on it, not when a reader's clock says so. Otherwise
/// a value could be gone for one reader and reappear for the next.</para>
/// </remarks>
internal sealed record Register
{
    /// <summary>The number of writers whose last write is remembered regardless of its age.</summary>
    public const int RememberedLimit = 64;

    /// <summary>The number of writers whose last write is remembered within <see cref="RetryWindowMilliseconds"/>.</summary>
    public const int RecentLimit = 1024;

    /// <summary>Covers a failover and the retries that follow it.</summary>
    public const long RetryWindowMilliseconds = 30_000;

    private static readonly HashSet<VersionActor> _agreement = [VersionActor.Agreement];

    /// <summary>
    /// Increases with every change and never decreases, even after a purge. Serves as the <c>ETag</c> and as the fencing token.
    /// </summary>
    public ulong Revision { get; init; }

    /// <summary>The jump to the ring's revision floor, during the round that makes it. Not stored.</summary>
    public RevisionJump? Jump { get; init; }

    /// <summary>True if the key has no value.</summary>
    public bool IsDeleted { get; init; } = true;

    /// <summary>The value; empty for none.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The media type that the writer set; empty for none.</summary>
    public string ContentType { get; init; } = "";

    /// <summary>The expiration as Unix time in milliseconds; null if the value never expires.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>
    /// The record that the key had before it became strong; null once a write has replaced it. It can have several versions, which readers
    /// see as siblings.
    /// </summary>
    public Record? Before { get; init; }

    /// <summary>
    /// The ordinary (eventually consistent) writes that the key saw before it became strong. If it becomes ordinary again, old copies of
    /// those writes stay superseded.
    /// </summary>
    public VersionVector Past { get => Before?.Vector ?? field; init; } = VersionVector.Empty;

    /// <summary>The lease that this key represents; null for a plain value.</summary>
    public RegisterLease? Lease { get; init; }

    /// <summary>A transaction's provisional write; null for none.</summary>
    public Intent? Intent { get; init; }

    /// <summary>What a running backup copies; null for none. Single-key writes and expiration preserve it.</summary>
    public BeforeImage? Image { get; init; }

    /// <summary>The write that set or deleted the current value; the default if there is none.</summary>
    public WriteId WrittenBy { get; init; }

    /// <summary>True if the key has never had a value as a strong key, or has been purged since.</summary>
    public bool IsUnwritten => IsDeleted && WrittenBy == default;

    /// <inheritdoc cref="KeyRead.Tag"/>
    public ulong Tag => KeyRead.TagOf(Revision, IsUnwritten);

    /// <summary>The last write of each remembered writer.</summary>
    public RememberedWrites Remembered { get; init; }

    /// <summary>The highest stamp that has been evicted from <see cref="Remembered"/>.</summary>
    public ulong ForgottenUpTo { get; init; }

    /// <summary>
    /// The revision as an <c>ETag</c>, 16 hex digits; empty without a value, because a purge forgets the revision of a deleted key.
    /// </summary>
    public string ETag =>
        IsDeleted ? "" : Before is null ? ETagOf(Revision) : Before.VersionsHash().ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>The revision as a decimal version string; empty if the key has no value.</summary>
    public string Version => IsDeleted ? "" : VersionOf(Revision);

    public static string ETagOf(ulong revision) => revision.ToString("x16", CultureInfo.InvariantCulture);

    public static string VersionOf(ulong revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>Parses a version string into a revision; 0 for the empty version of a key without a value.</summary>
    public static ulong RevisionOf(string version) => version.Length == 0 ? 0 : ulong.Parse(version, CultureInfo.InvariantCulture);

    /// <summary>The register of a key that has no record. It starts from the bounds that purges have left behind.</summary>
    public static Register After(RegisterFloor floor) => new() { Revision = floor.Revision, ForgottenUpTo = floor.Stamp };

    /// <summary>
    /// The register of a key that has just become strong. It keeps its versions and <c>ETag</c> until a write replaces them.
    /// </summary>
    public Register Inheriting(Record before) => this with
    {
        Before = before,
        IsDeleted = before.IsGone(expiredBy: null),
        ExpiresAtUnixMilliseconds = before.Versions.All(version => version.IsTombstone || version.ExpiresAtUnixMilliseconds is not null)
            ? before.Versions.Max(version => version.ExpiresAtUnixMilliseconds)
            : null,
    };

    /// <summary>Returns the register with its value taken from a version that the replicas agreed on earlier.</summary>
    public Register Holding(Sibling version) => this with
    {
        Past = version.Past.Without(_agreement),
        IsDeleted = version.IsTombstone || version.DroppedValueHash is not null,
        Value = version.Value,
        ContentType = version.ContentType,
        ExpiresAtUnixMilliseconds = version.ExpiresAtUnixMilliseconds,
        WrittenBy = version.WriteId,
    };

    /// <summary>True if a write must not be applied, because it has been applied already or may have been.</summary>
    /// <param name="id">The write ID. During a rule change, attempts of one write can arrive under both its ID and its alias.</param>
    /// <param name="result">The original result; null if it is no longer known.</param>
    public bool IsDuplicate(WriteId id, out RegisterResponse? result)
    {
        var own = Remembered.Find(id.Source);
        var alias = RegisterWriters.HasTimestamp(id) ? Remembered.Find(id.StoredForm.Source) : null;
        result = own?.Stamp == id.Number ? own.Value.Answer : alias?.Stamp == id.Number ? alias.Value.Answer : null;
        return id.Number <= (own?.Stamp ?? ForgottenUpTo) || id.Number <= alias?.Stamp;
    }

    /// <summary>
    /// The stamp that a stale write should exceed: the median of the remembered ones. On a busy key, <see cref="ForgottenUpTo"/> would be
    /// outdated before the next attempt arrives, and the highest stamp may come from one wrong clock.
    /// </summary>
    /// <param name="now">Unix time in milliseconds.</param>
    public ulong StampToExceed(long now)
    {
        // No writer with a correct clock may exceed a stamp that is far ahead, so it would stay below ForgottenUpTo too.
        var usable = Remembered.Select(write => write.Stamp).Where(stamp => !RegisterWriters.IsTooFarAhead(stamp, now)).Order().ToList();
        return Math.Max(ForgottenUpTo, usable.ElementAtOrDefault(usable.Count / 2));
    }

    /// <summary>Applies expiration: returns a deleted register if the value has expired, and otherwise the same instance.</summary>
    /// <param name="now">Unix time in milliseconds.</param>
    public Register At(long now) => ExpiresAtUnixMilliseconds <= now && Intent is null ? Deleted(WrittenBy) : this;

    /// <summary>The register as a backup with this snapshot copies it, provided that it has no committed intent.</summary>
    public Register AsOf(ulong snapshot) => Image?.Snapshot == snapshot ? Image.Register : this with { Intent = null, Image = null };

    /// <summary>The register for a listing that omits values.</summary>
    public Register WithoutValues() => this with
    {
        Value = default,
        Before = Before?.WithoutValues(),
        Intent = Intent is null ? null : Intent with { Value = null },
        Image = null,
    };

    /// <summary>Applies a write.</summary>
    /// <param name="write">The write, with the write ID that the client or the router assigned.</param>
    /// <param name="isRepeated">True if another attempt of this write may have been applied already, or may be applied later.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <param name="isLeaseOver">True if the register is a lease that has definitely expired for its holder.</param>
    /// <param name="terms">For an <see cref="Acquire"/>: whether it is the caller's turn, and the lowest fencing token.</param>
    /// <param name="valueBytesLimit">For a <see cref="MergeableUpdate"/>: the largest size to which the value may grow.</param>
    /// <returns>
    /// The next register (the same instance if nothing changes) and the result. The result is null if the write is too old to deduplicate:
    /// it may or may not have taken effect earlier, and is not applied.
    /// </returns>
    public (Register Next, RegisterResponse? Answer) Apply(
        WriteRequest write, bool isRepeated, long now, bool isLeaseOver = false, LeaseTerms terms = default,
        int valueBytesLimit = int.MaxValue)
    {
        Invariant.Assert(write.WriteId is not null);
        var held = At(now);
        var id = write.WriteId.Value;
        if (held.IsDuplicate(id, out var original)) return (held, original);

        var isAllowed = held.Meets(write.Condition) || held.DeletesListedValue(write);
        var (made, result) = isAllowed ? held.Make(write, id, now, isLeaseOver, terms, valueBytesLimit) : default;
        if (made is not null)
        {
            var done = result with { IsMade = true, Revision = made.Revision };
            return (made.Remembering(id, done, now), done);
        }

        // A rejected write leaves no trace, unless another attempt may still be in flight: that attempt must not succeed later.
        var refused = result with { Revision = held.IsDeleted ? 0 : held.Revision };
        return (isRepeated ? held.Remembering(id, refused, now) : held, refused);
    }

    private bool Meets(WriteCondition condition) => condition.Kind switch
    {
        WriteConditionKind.None => true,
        WriteConditionKind.DoesNotExist => IsDeleted,
        WriteConditionKind.Exists => !IsDeleted,
        WriteConditionKind.ETagIs => !IsDeleted && condition.Text == ETag,
        WriteConditionKind.VersionIs => !IsDeleted && condition.Text == Version,
        _ => throw new NotSupportedException($"Strong keys do not support the condition {condition.Kind}."),
    };

    /// <summary>
    /// A listing runs no round, so it shows the revision from before the jump. A delete that is conditional on that revision removes only
    /// the value that its client has seen.
    /// </summary>
    private bool DeletesListedValue(WriteRequest write) =>
        write is Delete && Jump?.To == Revision && (this with { Revision = Jump.From }).Meets(write.Condition);

    /// <summary>Applies a write whose condition is met. The register is null if the current value or lease rules the write out.</summary>
    private (Register? Made, RegisterResponse Answer) Make(
        WriteRequest write, WriteId id, long now, bool isLeaseOver, LeaseTerms terms, int valueBytesLimit)
    {
        switch (write)
        {
            case Put put:
                return (With(put, id, now), default);
            case Delete:
                return (Deleted(id), default);
            case Add add:
                return Lease is null && Single(now) is { } single
                    ? single.Sum(add, id, now)
                    : (null, new RegisterResponse { Unfit = UnfitValueReason.NoNumber });
            case MergeableUpdate update:
                return Lease is null && Single(now) is { } target
                    ? target.Updated(update, id, now, valueBytesLimit)
                    : (null, new RegisterResponse { Unfit = UnfitValueReason.WrongType });
            case Acquire acquire:
                return Leased(acquire, id, isLeaseOver, terms);
            case Release release:
                // Releasing a lease that is not held is a no-op.
                if (IsDeleted) return (this, default);
                return Lease?.Holder == release.Holder ? (Deleted(id), default) : (null, default);
            default:
                throw new NotSupportedException($"Strong keys do not support {write.GetType().Name}.");
        }
    }

    /// <summary>
    /// Turns the one live version inherited from before the key became strong into the register's value. Returns null unless there is
    /// exactly one.
    /// </summary>
    private Register? Single(long now)
    {
        if (IsDeleted || Before is null) return this;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(now);
        return Before.Versions.Where(version => !version.IsDeletedAt(time)).ToList() is not [var only] ? null : this with
        {
            Past = Past,
            Before = null,
            Value = only.Value,
            ContentType = only.ContentType,
            ExpiresAtUnixMilliseconds = only.ExpiresAtUnixMilliseconds,
        };
    }

    private (Register? Made, RegisterResponse Answer) Leased(Acquire acquire, WriteId id, bool isLeaseOver, LeaseTerms terms)
    {
        var isOwn = Lease?.Holder == acquire.Holder;
        if (acquire.FencingToken != 0 && (!isOwn || (ulong)acquire.FencingToken != Lease!.Value.FencingToken)) return (null, default);
        if (!IsDeleted && Lease is null) return (null, new RegisterResponse { Unfit = UnfitValueReason.NoLease });
        if (!isOwn && ((Lease is not null && !isLeaseOver) || terms.WaitersAhead > 0))
            return (null, new RegisterResponse { IsHeld = true });
        var revision = Math.Max(Revision + 1, terms.MinimumToken);
        var token = isOwn ? Lease!.Value.FencingToken : revision;
        var made = this with
        {
            Revision = revision,
            Past = Past,
            Before = null,
            IsDeleted = false,
            Value = UnicodeText.ToUtf8(acquire.Name),
            ContentType = "",
            ExpiresAtUnixMilliseconds = null,
            Lease = new RegisterLease(acquire.Holder, (long)Math.Ceiling(acquire.Duration.TotalMilliseconds), token),
            WrittenBy = id.AsFirst(),
        };
        return (made, new RegisterResponse { Number = (long)token });
    }

    private (Register? Made, RegisterResponse Answer) Sum(Add add, WriteId id, long now)
    {
        var (sum, unfit) = NumberText.Add(IsDeleted ? default(ReadOnlyMemory<byte>?) : Value, add.By);
        if (unfit is not null) return (null, new RegisterResponse { Unfit = unfit });
        var made = this with
        {
            Revision = Revision + 1,
            Past = Past,
            Before = null,
            IsDeleted = false,
            Value = NumberText.ToBytes(sum),
            ExpiresAtUnixMilliseconds = !IsDeleted ? ExpiresAtUnixMilliseconds
                : add.TimeToLive is { } time ? now + (long)Math.Ceiling(time.TotalMilliseconds)
                : null,
            WrittenBy = id.AsFirst(),
        };
        return (made, new RegisterResponse { Number = sum });
    }

    private (Register? Made, RegisterResponse Answer) Updated(MergeableUpdate update, WriteId id, long now, int valueBytesLimit)
    {
        if (IsDeleted && update.OnlyRemoves) return (this, default);
        var (json, failure) = MergeableJson.Apply(IsDeleted ? null : (Value, ContentType), update, valueBytesLimit);
        if (failure is ValueTooLarge large) return (null, new RegisterResponse { Number = large.Bytes });
        if (failure is UnfitValue unfit) return (null, new RegisterResponse { Unfit = unfit.Reason });

        var put = new Put(update.Key, json) { ContentType = update.Type.ContentType(), TimeToLive = update.TimeToLive };
        var made = With(put, id, now);
        var keepsExpiry = (update.TimeToLive is null || update.KeepsExpiry) && !IsDeleted;
        return (keepsExpiry ? made with { ExpiresAtUnixMilliseconds = ExpiresAtUnixMilliseconds } : made, default);
    }

    private Register With(Put put, WriteId id, long now) => this with
    {
        Revision = Revision + 1,
        Past = Past,
        Before = null,
        IsDeleted = false,
        Value = put.Value,
        ContentType = put.ContentType,
        ExpiresAtUnixMilliseconds = put.TimeToLive is { } time
            ? put.ExpiresAtUnixMilliseconds ?? now + (long)Math.Ceiling(time.TotalMilliseconds)
            : null,
        Lease = null,
        WrittenBy = id.AsFirst(),
    };

    private Register Deleted(WriteId id) => this with
    {
        Revision = Revision + 1,
        Past = Past,
        Before = null,
        IsDeleted = true,
        Value = default,
        ContentType = "",
        ExpiresAtUnixMilliseconds = null,
        Lease = null,
        WrittenBy = id.AsFirst(),
    };

    public Register Remembering(WriteId id, RegisterResponse result, long now)
    {
        var all = Remembered.With(new RememberedWrite(id.Source, id.Number, result));
        var forgotten = ForgottenUpTo;
        while (all.Count > RememberedLimit)
        {
            var oldest = all.Oldest();
            if (all.Count <= RecentLimit && now - new HybridTimestamp(oldest.Stamp).UnixMilliseconds < RetryWindowMilliseconds) break;
            (all, forgotten) = (all.Without(oldest.Writer), Math.Max(forgotten, oldest.Stamp));
        }

        return this with { Remembered = all, ForgottenUpTo = forgotten };
    }
}
