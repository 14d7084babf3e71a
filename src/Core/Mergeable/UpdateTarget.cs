namespace AkkaKv.Protocol;

/// <summary>The counter, set or map that an update changes. Immutable.</summary>
/// <param name="State">The merged state. For a deleted or missing key, it has only the <see cref="UpdateHistory"/>.</param>
/// <param name="ExpiresAt">The expiry in Unix milliseconds, which may have passed.</param>
/// <param name="IsLive">True if readers see the value.</param>
internal sealed record UpdateTarget(MergeableState State, long? ExpiresAt, bool IsLive)
{
    /// <summary>True if the key has no value, not even an expired one.</summary>
    public bool IsMissing => !IsLive && ExpiresAt is null;

    public static UpdateTarget Of(MergedVersion version, bool isLive)
    {
        var state = version.State!;
        var since = Generation.CurrentOf(version.Version, state).Since;
        return new UpdateTarget(state with { LiveSince = since }, version.Version.ExpiresAtUnixMilliseconds, isLive);
    }

    /// <summary>Finds the value of a type in a record, or the reason why the record cannot be updated as that type.</summary>
    public static (UpdateTarget? Target, UnfitValue? Failure) Find(Record? stored, MergeableType type, ConflictPolicy policy, long now)
    {
        if (stored is null) return (Missing(new MergeableState(type)), null);
        var versions = MergeableVersions.Merge(stored);
        if (policy == ConflictPolicy.LastWriteWins && versions.Count > 1)
            versions = [versions.MaxBy(version => (version.Version.Timestamp, version.Version.Dot))];

        var time = DateTimeOffset.FromUnixTimeMilliseconds(now);
        var live = versions.FindAll(version => !version.Version.IsDeletedAt(time));
        var hasRivals = live.Count > 1 && live.DistinctBy(version => NumberText.Parse(version.Version.Value.Span)).Count() > 1;
        if (hasRivals || !live.TrueForAll(version => Fits(version, type)))
            return (null, type.MismatchWith([.. live.Select(version => version.Version.ContentType)]));

        var candidates = live.Count > 0 ? live : versions.FindAll(version => Fits(version, type));
        if (candidates is not [var found, ..]) return (Missing(UpdateHistory.Of(stored, type)), null);
        if (found.State is null) found = MergeableVersions.AsCounter(stored, found.Version);
        return (Of(found, isLive: live.Count > 0), null);
    }

    /// <summary>Begins an empty value without an expiry, where the key had none or an expired one.</summary>
    public UpdateTarget Create(long now)
    {
        Invariant.Assert(!IsLive);
        var expired = State.Expired;
        if (ExpiresAt is { } until)
        {
            var ended = new Generation(State.LiveSince!.Value, until, State.Elements, State.Shares);
            expired = [.. expired, ended with { EndedInOutage = State.Writes.HasOutage }];
        }

        return new UpdateTarget(State with { Elements = [], Shares = [], LiveSince = now, Expired = expired }, null, IsLive: true);
    }

    private static UpdateTarget Missing(MergeableState history) => new(history, null, IsLive: false);

    private static bool Fits(MergedVersion version, MergeableType type) =>
        version.State is { } state ? state.Type == type : type == MergeableType.Counter && MergeableVersions.IsInteger(version.Version);
}
