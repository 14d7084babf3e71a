using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Runs one callback until its reads are still current when it commits.</summary>
/// <remarks>
/// After repeated conflicts, the previous run's keys are read in one transaction. If the callback writes, that transaction reserves them.
/// Otherwise its values are a snapshot, which needs no validation.
/// </remarks>
internal sealed class TransactionRunner(IAkkaKvClient client, CancellationToken cancellationToken)
{
    private const int OptimisticRuns = 2;

    /// <summary>Even a callback that outlasts the client's timeout gets this many runs.</summary>
    private const int MinimumRuns = OptimisticRuns + 2;

    private static readonly TimeSpan ReservationMargin = TimeSpan.FromMilliseconds(100);

    private Dictionary<ReadOnlyMemory<byte>, OperationResult> _prefetched = [];
    private Guid _reservation;

    public static AkkaKvException ExceptionOf(RequestFailure failure, Transact retry) => failure is RequestTimeout
        ? new AkkaKvTimeoutException(failure) { Transaction = retry.IsReadOnly ? null : retry }
        : RequestBuilder.ExceptionOf(failure, null);

    public async Task<T> RunAsync<T>(Func<AkkaKvTransaction, Task<T>> body)
    {
        var time = client.Options.TimeProvider;
        var (started, needsReservation) = (time.GetTimestamp(), false);
        for (var runs = 1; ; runs++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var (transaction, runStarted) = (new AkkaKvTransaction(client.Options.Serializer, ReadAsync), time.GetTimestamp());
            var result = InvokeAsync(transaction);
            // An exception may be due to inconsistent reads, so it also waits for validation.
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var duration = time.GetElapsedTime(runStarted);
            var (request, readCount) = transaction.End(commits: result.IsCompletedSuccessfully);
            var onlyReads = request.IsReadOnly && request.Conditions.Length == readCount;
            var isSnapshot = onlyReads && _reservation == Guid.Empty && request.Keys.All(_prefetched.ContainsKey);
            if (isSnapshot || await TryCommitAsync(request, readCount).ConfigureAwait(false)) return await result.ConfigureAwait(false);
            if (runs >= MinimumRuns && time.GetElapsedTime(started) >= client.Options.Timeout)
                throw new AkkaKvUnavailableException(new TransactionAborted($"the keys that it read changed in each of {runs} runs"));
            needsReservation |= !onlyReads;
            if (runs < OptimisticRuns) continue;
            var reservesFor = TimeSpan.FromTicks(Math.Min((runs * (duration + ReservationMargin)).Ticks, Reserve.MaximumDuration.Ticks));
            await PrefetchAsync(request, needsReservation ? reservesFor : TimeSpan.Zero).ConfigureAwait(false);
        }

        async Task<T> InvokeAsync(AkkaKvTransaction transaction) => await body(transaction).ConfigureAwait(false);
    }

    private async Task<OperationResult> ReadAsync(ReadOnlyMemory<byte> key) => _prefetched.GetValueOrDefault(key)
        ?? await RequestBuilder.SendAsync(client, new Get(key), cancellationToken).ConfigureAwait(false) switch
        {
            NotFound => new OperationResult(""),
            Found { Versions: [var only] } found => new(found.Version) { Value = only.Value, ContentType = only.ContentType },
            // The node explains why a transaction cannot read siblings.
            _ => (await client.TransactAsync(new Transact([], [new Get(key)]), cancellationToken).ConfigureAwait(false)).Results[0],
        };

    /// <summary>Returns false after a conflict, which has certainly changed nothing.</summary>
    private async Task<bool> TryCommitAsync(Transact request, int readCount)
    {
        var (reply, retry) = await TransactionSender.Of(client).SendAsync(request with { Reservation = _reservation }, cancellationToken)
            .ConfigureAwait(false);
        if (reply is ConditionFailed failed && failed.Index < readCount) return false;
        return reply is RequestFailure failure ? throw ExceptionOf(failure, retry) : true;
    }

    /// <summary>If this fails, for example because the values are too large, the next run reads its keys one by one.</summary>
    private async Task PrefetchAsync(Transact previous, TimeSpan reservesFor)
    {
        var read = new Transact([], [.. previous.Keys.Distinct(KeyComparer.Instance).Select(key => new Get(key))])
        {
            Reservation = reservesFor > TimeSpan.Zero ? Guid.NewGuid() : Guid.Empty,
            ReservesFor = reservesFor,
        };
        (_prefetched, _reservation) = (new(KeyComparer.Instance), read.Reservation);
        if (await client.SendAsync(read, cancellationToken).ConfigureAwait(false) is not Transacted done) return;
        foreach (var (get, result) in read.Operations.Zip(done.Results)) _prefetched[get.Key] = result;
    }
}
