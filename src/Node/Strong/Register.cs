using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What became of a write to a strong key.</summary>
/// <param name="IsMade">True if the write changed the key; false if it was refused.</param>
/// <param name="Revision">The key's revision after the write; 0 if the write was refused and the key has no value.</param>
internal readonly record struct RegisterResponse(bool IsMade, ulong Revision)
{
    /// <summary>The sum that an <see cref="Add"/> has made, or the fencing token of a lease.</summary>
    public long Number { get; init; }

    /// <summary>Why the value did not fit the write; null if that was not the reason for the refusal.</summary>
    public UnfitValueReason? Unfit { get; init; }

    /// <summary>True if somebody else had the lease.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>One holder has the key for a time. The value is the holder's name.</summary>
/// <param name="Holder">The holder (<see cref="Acquire.Holder"/>).</param>
/// <param name="DurationMilliseconds">How long the lease lasts after its last change. <see cref="LeaseWatch"/> says when that is over.</param>
/// <param name="FencingToken">The revision with which the holder got it.</param>
internal readonly record struct RegisterLease(Guid Holder, long DurationMilliseconds, ulong FencingToken);

/// <summary>A write that a register remembers, so that it takes effect once however often it is sent.</summary>
/// <param name="Writer">The sender (<see cref="WriteId.Source"/>).</param>
/// <param name="Stamp">The sender's number of the write (<see cref="WriteId.Number"/>).</param>
/// <param name="Answer">What the sender is told.</param>
internal readonly record struct RememberedWrite(Guid Writer, ulong Stamp, RegisterResponse Answer);

/// <summary>What the owners of a strong key agree on: its value, its revision, and the latest writes. Immutable.</summary>
/// <remarks>
/// <para>A write is a function of the register, <see cref="Apply"/>, as in CASPaxos (Rystsov, 2018). The owners agree on the result.</para>
/// <para>A write is known by its writer and stamp. REQUIRES: a writer has one write of a key under way, and its stamps only rise, by a clock. So the
/// last write of each writer is all that must be remembered. The register remembers those of a bounded number of writers, and the highest
/// stamp that it has dropped (<see cref="ForgottenUpTo"/>). A write of an unknown writer that is not later may have taken effect already, and is not
/// applied. Wrong clocks therefore cost refusals, and never a write that takes effect twice.</para>
/// <para>An expiry is a change like a delete: it takes effect when the owners have agreed on it, and not when a reader's clock says so. Otherwise a
/// value could be gone for one reader and there again for the next.</para>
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

    /// <summary>Rises with every change of the key, and never falls, not even after a purge. It serves as <c>ETag</c> and as fencing token.</summary>
    public ulong Revision { get; init; }

    /// <summary>True if the key has no value.</summary>
    public bool IsDeleted { get; init; } = true;

    /// <summary>The value; empty for none.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The media type that the writer set; empty for none.</summary>
    public string ContentType { get; init; } = "";

    /// <summary>Milliseconds since 1970 (UTC) at which the value expires; null if never.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>
    /// The versions that the key had before it became strong, until a write replaces them; else null. They may be several, which readers see as siblings.
    /// </summary>
    public Record? Before { get; init; }

    /// <summary>
    /// The ordinary writes that the key had seen before it became strong. If it becomes ordinary again, old copies of them stay superseded.
    /// </summary>
    public VersionVector Past { get => Before?.Vector ?? field; init; } = VersionVector.Empty;

    /// <summary>The lease that the value stands for; null for an ordinary value.</summary>
    public RegisterLease? Lease { get; init; }

    /// <summary>The write that made the present value or deleted it; the default for none.</summary>
    public WriteId WrittenBy { get; init; }

    /// <summary>The last write of each remembered writer.</summary>
    public ImmutableArray<RememberedWrite> Remembered { get; init; } = [];

    /// <summary>The highest stamp of a write that is not remembered any more.</summary>
    public ulong ForgottenUpTo { get; init; }

    /// <summary>
    /// The revision as an <c>ETag</c>, 16 hex digits; empty without a value, because a purge forgets the revision of a deleted key.
    /// </summary>
    public string ETag => IsDeleted ? "" : Before is null ? ETagOf(Revision) : Before.VersionsHash().ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>The revision as a version, a decimal number; empty without a value.</summary>
    public string Version => IsDeleted ? "" : VersionOf(Revision);

    public static string ETagOf(ulong revision) => revision.ToString("x16", CultureInfo.InvariantCulture);

    public static string VersionOf(ulong revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <summary>The revision that a version shows; 0 for the version of a key without a value.</summary>
    public static ulong RevisionOf(string version) => version.Length == 0 ? 0 : ulong.Parse(version, CultureInfo.InvariantCulture);

    /// <summary>The register of a key that has no record: only what purges have left behind.</summary>
    public static Register After(RegisterFloor floor) => new() { Revision = floor.Revision, ForgottenUpTo = floor.Stamp };

    /// <summary>The register of a key that was not strong before: it has the same versions and the same <c>ETag</c>, until a write replaces them.</summary>
    public Register Inheriting(Record before) => this with
    {
        Before = before,
        IsDeleted = before.IsGone(expiredBy: null),
        ExpiresAtUnixMilliseconds = before.Versions.All(version => version.IsTombstone || version.ExpiresAtUnixMilliseconds is not null)
            ? before.Versions.Max(version => version.ExpiresAtUnixMilliseconds)
            : null,
    };

    /// <summary>The register with the value of a version that the owners once agreed on.</summary>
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
    /// <param name="id">The write's id. During a rule change, attempts of one write can arrive under both its id and its alias.</param>
    /// <param name="result">The original result; null if it is no longer known.</param>
    public bool IsDuplicate(WriteId id, out RegisterResponse? result)
    {
        var own = RememberedOf(id.Source);
        var alias = RegisterWriters.IsStamp(id) ? RememberedOf(id.Alias.Source) : null;
        result = own?.Stamp == id.Number ? own.Value.Answer : alias?.Stamp == id.Number ? alias.Value.Answer : null;
        return id.Number <= (own?.Stamp ?? ForgottenUpTo) || id.Number <= alias?.Stamp;
    }

    /// <summary>
    /// The stamp that a stale write should exceed: the median of the remembered ones. On a busy key, <see cref="ForgottenUpTo"/> would be
    /// outdated before the next attempt arrives, and the highest stamp may come from one wrong clock.
    /// </summary>
    public ulong StampToExceed() =>
        Math.Max(ForgottenUpTo, Remembered.Select(write => write.Stamp).Order().ElementAtOrDefault(Remembered.Length / 2));

    /// <summary>The register at a time: without its value if that has expired, and the same instance if not.</summary>
    /// <param name="now">Milliseconds since 1970 (UTC).</param>
    public Register At(long now) => ExpiresAtUnixMilliseconds <= now ? Deleted(WrittenBy) : this;

    /// <summary>What a write makes of the register, and its answer.</summary>
    /// <param name="write">The write. REQUIRES: it has a write id.</param>
    /// <param name="isRepeated">True if the same write may have been applied before, or may be applied later by a copy of the request.</param>
    /// <param name="now">Milliseconds since 1970 (UTC).</param>
    /// <param name="isLeaseOver">True if the register is a lease, and its holder does not have it any more for sure.</param>
    /// <param name="terms">For an <see cref="Acquire"/>: whether it is the caller's turn, and the lowest fencing token.</param>
    /// <returns>
    /// The next register, which is the same instance if nothing changes. No answer if the write comes too late: it may have taken effect or not, and
    /// is not applied.
    /// </returns>
    public (Register Next, RegisterResponse? Answer) Apply(
        WriteRequest write, bool isRepeated, long now, bool isLeaseOver = false, LeaseTerms terms = default)
    {
        var held = At(now);
        var id = write.WriteId ?? throw new InvalidOperationException("The router gives every write an id.");
        if (held.IsDuplicate(id, out var original)) return (held, original);

        var (made, answer) = held.Meets(write.Condition) ? held.Make(write, id, now, isLeaseOver, terms) : default;
        if (made is not null)
        {
            var done = answer with { IsMade = true, Revision = made.Revision };
            return (made.Remembering(id, done, now), done);
        }

        // A refused write leaves no trace, unless another copy of the request may be about: that one must not take effect later.
        var refused = answer with { Revision = held.IsDeleted ? 0 : held.Revision };
        return (isRepeated ? held.Remembering(id, refused, now) : held, refused);
    }

    private bool Meets(WriteCondition condition) => condition.Kind switch
    {
        WriteConditionKind.None => true,
        WriteConditionKind.DoesNotExist => IsDeleted,
        WriteConditionKind.Exists => !IsDeleted,
        WriteConditionKind.ETagIs => !IsDeleted && condition.Text == ETag,
        WriteConditionKind.VersionIs => !IsDeleted && condition.Text == Version,
        _ => throw new NotSupportedException($"A strong key has no condition {condition.Kind}."),
    };

    /// <summary>The register after a write whose condition is met; null if the value does not fit the write.</summary>
    private (Register? Made, RegisterResponse Answer) Make(WriteRequest write, WriteId id, long now, bool isLeaseOver, LeaseTerms terms)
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
            case Acquire acquire:
                return Leased(acquire, id, isLeaseOver, terms);
            case Release release:
                // What nobody has is released already.
                if (IsDeleted) return (this, default);
                return Lease?.Holder == release.Holder ? (Deleted(id), default) : (null, default);
            default:
                throw new NotSupportedException($"A strong key takes no {write.GetType().Name}.");
        }
    }

    /// <summary>
    /// The register with its value in the place of the versions that it had before it became strong; null if these are several.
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
        if (!isOwn && ((Lease is not null && !isLeaseOver) || terms.WaitersAhead > 0)) return (null, new RegisterResponse { IsHeld = true });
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

    private Register With(Put put, WriteId id, long now) => this with
    {
        Revision = Revision + 1,
        Past = Past,
        Before = null,
        IsDeleted = false,
        Value = put.Value,
        ContentType = put.ContentType,
        ExpiresAtUnixMilliseconds = put.TimeToLive is { } time ? put.ExpiresAtUnixMilliseconds ?? now + (long)Math.Ceiling(time.TotalMilliseconds) : null,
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

    private RememberedWrite? RememberedOf(Guid writer)
    {
        foreach (var write in Remembered)
        {
            if (write.Writer == writer) return write;
        }

        return null;
    }

    private Register Remembering(WriteId id, RegisterResponse answer, long now)
    {
        var all = Remembered.RemoveAll(write => write.Writer == id.Source).Add(new RememberedWrite(id.Source, id.Number, answer));
        var forgotten = ForgottenUpTo;
        while (all.Length > RememberedLimit)
        {
            var oldest = all.MinBy(write => write.Stamp);
            if (all.Length <= RecentLimit && now - new HybridTimestamp(oldest.Stamp).UnixMilliseconds < RetryWindowMilliseconds) break;
            (all, forgotten) = (all.Remove(oldest), Math.Max(forgotten, oldest.Stamp));
        }

        return this with { Remembered = all, ForgottenUpTo = forgotten };
    }
}
