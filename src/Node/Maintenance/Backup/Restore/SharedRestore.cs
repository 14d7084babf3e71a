namespace AkkaKv.Node;

/// <summary>The rules by which several workers share one <see cref="RestoreState"/>. Pure.</summary>
/// <remarks>
/// <para>Each worker joins a restore once. A process that finds its place taken begins a new restore, which the running workers then join.
/// Progress therefore never outlives the process that made it, as in a restore without workers.</para>
/// <para>No worker writes before all are <see cref="RestoreStage.Ready"/>.</para>
/// </remarks>
internal static class SharedRestore
{
    /// <summary>Fewer than for a single process, because the state holds the parts of all workers.</summary>
    private const int PartLimit = 4;

    /// <summary>The workers of a new restore, of which only the one that begins it has joined.</summary>
    /// <param name="claim">That worker.</param>
    /// <param name="repeated">The interrupted restore that the new one repeats, if any.</param>
    public static WorkerProgress[] Begin(WorkerClaim claim, RestoreState? repeated) =>
    [
        .. Enumerable.Range(0, claim.Count).Select(index => new WorkerProgress
        {
            Session = index + 1 == claim.Number ? claim.Session : null,
            EarlierParts = PartsOf(repeated, index, claim.Count) is [_, ..] parts ? parts[^Math.Min(parts.Length, PartLimit)..] : null,
        }),
    ];

    /// <summary>Returns the state with the request's worker in it; null if the worker cannot join that restore.</summary>
    public static RestoreState? TryJoin(RestoreState? latest, RestoreRequest request)
    {
        if (request.Worker is not { } claim || latest is not { HasEnded: false, Workers: { } workers }) return null;
        if (workers.Length != claim.Count || !latest.Matches(request) || latest.SkipExisting != request.SkipExisting) return null;
        var own = workers[claim.Number - 1];
        if (own.Session is null) return With(latest, claim.Number, own with { Session = claim.Session });
        return own.Session == claim.Session ? latest : null;
    }

    /// <summary>Returns the state with a worker's progress. A report that has been overtaken changes nothing.</summary>
    /// <exception cref="RestoreException">The process is not that worker.</exception>
    public static RestoreState Report(RestoreState state, int number, WorkerProgress progress)
    {
        if (state.Workers?.ElementAtOrDefault(number - 1) is not { Session: not null } own || own.Session != progress.Session)
            throw RestoreException.Refused($"This process is not worker {number} of restore {state.Id}. Start each worker only once.");
        return With(state, number, WorkerProgress.Later(own, progress with { EarlierParts = own.EarlierParts }));
    }

    /// <summary>False if the restore has not written anything, because its workers were never all ready.</summary>
    public static bool MayHaveStoredKeys(RestoreState state) =>
        state.Workers is not { } workers || state.IsRepeat || Array.TrueForAll(workers, worker => worker.Stage >= RestoreStage.Ready);

    /// <exception cref="RestoreException">A worker has not stored its share.</exception>
    public static void RequireAllStored(RestoreState state)
    {
        var index = Array.FindIndex(state.Workers ?? [], worker => worker.Stage < RestoreStage.KeysStored);
        if (index >= 0) throw RestoreException.Refused($"Worker {index + 1} has not stored its share of restore {state.Id}.");
    }

    /// <summary>With another number of workers, the shares differ, and everything is sent again.</summary>
    private static StoredPart[] PartsOf(RestoreState? repeated, int index, int count)
    {
        if (repeated is null) return [];
        if (repeated.Workers is not { } workers) return repeated.Parts;
        return workers.Length == count ? StoredPart.Append(workers[index].EarlierParts, repeated.Id, workers[index].Position) : [];
    }

    private static RestoreState With(RestoreState state, int number, WorkerProgress progress) =>
        state with { Workers = [.. state.Workers!.Select((worker, index) => index + 1 == number ? progress : worker)] };
}
