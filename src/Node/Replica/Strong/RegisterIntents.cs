using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The register that the first transaction of a snapshot replaced, which the backup copies instead of the current one.</summary>
internal sealed record BeforeImage(ulong Snapshot, Register Register);

/// <summary>Applies the steps of transactions to a register. Pure.</summary>
internal static class RegisterIntents
{
    /// <summary>Returns the next register (the same instance if nothing changes) and the response.</summary>
    /// <param name="step">The request.</param>
    /// <param name="held">The register, after expiration.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public static (Register Next, ClientReply Reply) Apply(ITransactionStep step, Register held, long now) => step switch
    {
        ReadKey read => (held, held.Intent is null ? Read(held, now, omitsValue: read.IsValidation) : KeyRead.Conflict),
        StageIntent stage => Stage(stage, held, now),
        ResolveIntent resolve when Resolve(resolve, held) is var next => (next, Read(next, now, omitsValue: true)),
        _ => throw new NotSupportedException($"Strong keys do not support {step.GetType().Name}."),
    };

    /// <summary>The response to a read of a register that has no intent.</summary>
    public static KeyRead Read(Register held, long now, bool omitsValue) => new(held.Revision)
    {
        Value = omitsValue ? null : ValueOf(held, now),
        IsUnwritten = held.IsUnwritten,
        HasSiblings = held is { IsDeleted: false, Before.Versions.Length: > 1 },
        FencingToken = held.Lease?.FencingToken ?? 0,
        ImageSnapshot = held.Image?.Snapshot ?? 0,
    };

    /// <summary>The register's value; the latest one if it still has several from before the key became strong.</summary>
    public static StoredValue? ValueOf(Register held, long now)
    {
        if (held.IsDeleted) return null;
        if (held.Before is { } before) return LatestOf(before, now);
        return new StoredValue(held.Value, held.ContentType, held.ExpiresAtUnixMilliseconds);
    }

    private static StoredValue LatestOf(Record before, long now)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(now);
        var latest = before.Versions.MaxBy(version => (!version.IsDeletedAt(time), !version.IsTombstone, version.Timestamp.Value))!;
        return new StoredValue(latest.Value, latest.ContentType, latest.ExpiresAtUnixMilliseconds);
    }

    private static (Register, ClientReply) Stage(StageIntent stage, Register held, long now)
    {
        var (id, read) = (stage.WriteId!.Value.AsFirst(), Read(held, now, omitsValue: stage.Intent.Changes > 0));
        if (held.Intent?.StagedBy == id) return (held, read);

        // A delayed copy must not stage an intent again after it has been committed.
        if (held.IsDuplicate(id, out _)) return (held, new StaleWrite(held.StampToExceed(now)));
        var isTaken = held.Intent is { } other && other.Attempt != stage.Intent.Attempt;
        if (isTaken || (stage.ExpectedTag ?? read.Tag) != read.Tag) return (held, KeyRead.Conflict);
        var staged = held with { Intent = stage.Intent with { StagedBy = id } };
        return (staged.Remembering(id, new RegisterResponse(IsMade: true, held.Revision), now), read);
    }

    public static Register Resolve(ResolveIntent resolve, Register held)
    {
        if (held.Image?.Snapshot == resolve.EndedSnapshot) held = held with { Image = null };
        if (held.Intent is not { } intent || intent.Attempt != resolve.Attempt) return held;
        if (!resolve.IsCommitted || intent.Changes == 0) return held with { Intent = null };
        return held with
        {
            Revision = held.Revision + intent.Changes,
            Past = held.Past,
            Before = null,
            IsDeleted = intent.Value is null,
            Value = intent.Value?.Bytes ?? default,
            ContentType = intent.Value?.ContentType ?? "",
            ExpiresAtUnixMilliseconds = intent.Value?.ExpiresAt,
            Lease = null,
            WrittenBy = intent.StagedBy,
            Intent = null,
            Image = intent.Snapshot == 0 ? null : new BeforeImage(intent.Snapshot, held.AsOf(intent.Snapshot) with { Remembered = [] }),
        };
    }
}
