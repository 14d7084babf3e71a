using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Keeps keys locked between a client's read and its commit, so that a client that has lost several conflicts does not starve. Both
/// requests run inside one locking transaction, whose body waits for the second.
/// </summary>
internal sealed class TransactionReservations(TransactionEngine engine)
{
    private readonly Dictionary<Guid, Reservation> _waiting = [];

    /// <summary>Completes once the read has run under the locks, or has failed.</summary>
    public Task<RequestFailure?> ReserveAsync(Transact request, ClientTransaction read, TimeSpan timeout)
    {
        var reservation = new Reservation();
        engine.Environment.Detach(RunAsync(request, read, reservation, timeout));
        return reservation.Read.Task;
    }

    /// <summary>Runs a transaction under a reservation's locks. Returns null if there is no such reservation.</summary>
    public Task<RequestFailure?>? TryContinue(Guid id, ClientTransaction commit)
    {
        if (!_waiting.Remove(id, out var reservation)) return null;
        reservation.Next.SetResult(commit);
        return reservation.Committed.Task;
    }

    /// <summary>Unlocks the keys of a reservation, if it exists.</summary>
    public void Release(Guid id)
    {
        if (_waiting.Remove(id, out var reservation)) reservation.Next.SetResult(null);
    }

    private async Task RunAsync(Transact request, ClientTransaction read, Reservation reservation, TimeSpan timeout)
    {
        var duration = TimeSpan.FromTicks(Math.Min(request.ReservesFor.Ticks, Reserve.MaximumDuration.Ticks));
        var keys = read.ToTransaction().Reads;
        var transaction = new Transaction(BodyAsync) { Reads = keys, Writes = keys, LocksKeys = true };
        var failure = await engine.RunAsync(transaction, timeout).ConfigureAwait(false);
        reservation.Read.TrySetResult(failure);
        reservation.Committed.SetResult(failure);

        async ValueTask BodyAsync(TransactionView view)
        {
            if (!reservation.Read.Task.IsCompleted)
            {
                await read.RunAsync(view).ConfigureAwait(false);
                if (view.HasGuessed || view.Failure is not null || read.Reply is not Transacted) return;
                if (request.Reservation == Guid.Empty || !_waiting.TryAdd(request.Reservation, reservation)) return;
                engine.Environment.Detach(ExpireAsync(request.Reservation, reservation, duration));
                reservation.Read.SetResult(null);
            }

            if (await reservation.Next.Task.ConfigureAwait(false) is { } commit) await commit.RunAsync(view).ConfigureAwait(false);
        }
    }

    private async Task ExpireAsync(Guid id, Reservation reservation, TimeSpan duration)
    {
        await engine.Environment.Cluster.DelayAsync((int)duration.TotalMilliseconds).ConfigureAwait(false);
        if (!reservation.Next.Task.IsCompleted) Release(id);
    }

    private sealed class Reservation
    {
        public TaskCompletionSource<RequestFailure?> Read { get; } = new();

        /// <summary>The client's second request; null if it came too late.</summary>
        public TaskCompletionSource<ClientTransaction?> Next { get; } = new();

        public TaskCompletionSource<RequestFailure?> Committed { get; } = new();
    }
}
