using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Strictly serializable transactions over strong keys.</summary>
public static class AkkaKvTransactionExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Runs a callback, commits its writes atomically, and returns its result.</summary>
        /// <param name="body">Runs again if a key that it has read changes, so it must have no other side effects.</param>
        /// <param name="cancellationToken">Stops the wait: a canceled transaction may still commit.</param>
        /// <exception cref="AkkaKvRequestException">
        /// Nothing was changed, unless this is an <see cref="AkkaKvTimeoutException"/>.
        /// </exception>
        /// <exception cref="InvalidOperationException">
        /// This was called inside another transaction's callback, or the callback wrote and then returned false without calling
        /// <see cref="AkkaKvTransaction.Abort"/>. Nothing was changed.
        /// </exception>
        public Task<T> TransactAsync<T>(Func<AkkaKvTransaction, Task<T>> body, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(body);
            return new TransactionRunner(client, cancellationToken).RunAsync(body);
        }

        /// <summary>Like the generic overload, for a callback without a result.</summary>
        public Task TransactAsync(Func<AkkaKvTransaction, Task> body, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(body);
            return new TransactionRunner(client, cancellationToken).RunAsync(async transaction =>
            {
                await body(transaction).ConfigureAwait(false);
                return true;
            });
        }

        /// <summary>Sends conditions and operations. A failed condition throws <see cref="AkkaKvPreconditionException"/>.</summary>
        /// <exception cref="AkkaKvRequestException">
        /// Nothing was changed, unless this is an <see cref="AkkaKvTimeoutException"/>.
        /// </exception>
        public async Task<Transacted> TransactAsync(Transact request, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(request);
            if (!request.IsReadOnly) TransactionCallback.RejectNesting();
            var (reply, retry) = await TransactionSender.Of(client).SendAsync(request, cancellationToken).ConfigureAwait(false);
            reply = WriteRetries.Report(reply, isUncertain: request is { WriteId.IsRetry: true, IsReadOnly: false });
            return reply as Transacted ?? throw TransactionRunner.ExceptionOf((RequestFailure)reply, retry);
        }
    }
}
