namespace AkkaKv.Node;

/// <summary>What an export does without, instead of failing.</summary>
internal enum ExportTolerance
{
    None,

    /// <summary>Writes of ordinary keys that only unreadable members hold. The response begins with an <see cref="ExportGap"/>.</summary>
    UnreadableMembers,

    /// <summary>Also majorities and the snapshot. Each strong key has the newest record that was read.</summary>
    Unconfirmed,
}

/// <summary>A backup's request for a token range.</summary>
/// <param name="Range">The tokens.</param>
/// <param name="Snapshot">The backup's snapshot. The response counts only if that still exists afterward.</param>
/// <param name="Known">The states of the caller's previous backup in that range, in token order.</param>
internal sealed record ExportRequest(TokenRange Range, ulong Snapshot, TokenState[] Known)
{
    /// <summary>True if the response must end with the states that have changed.</summary>
    public bool WantsStates { get; init; }

    /// <summary>If set, the response has no rows, but is an <see cref="ExportedHashes"/> with at most this many tree nodes.</summary>
    public int? HashedNodes { get; init; }

    /// <summary>Null for a complete backup.</summary>
    public LocalExport? Local { get; init; }

    /// <summary>A name that the backup did not have before it began. Its ranges share a <see cref="StraySurvey"/>; null for none.</summary>
    public string? Backup { get; init; }

    public ExportTolerance Tolerance { get; init; }

    /// <summary>True if strong keys are read as by a linearizable read, and under the snapshot.</summary>
    public bool NeedsMajorities => Tolerance != ExportTolerance.Unconfirmed && Local is not { ReadsLocalOwnersOnly: true };

    /// <inheritdoc cref="LocalExport.AcceptsUnverifiedDisks"/>
    public bool AcceptsUnverifiedDisks => Tolerance == ExportTolerance.Unconfirmed || Local is { AcceptsUnverifiedDisks: true };
}
