namespace AkkaKv.Protocol;

/// <summary>Runs a transaction's callback, and rejects the mistakes in it that would commit something unintended.</summary>
/// <remarks>
/// A callback runs again after a conflict. Whatever it commits by other means is therefore repeated, and remains if the transaction fails.
/// </remarks>
internal static class TransactionCallback
{
    /// <summary>Also flows into the tasks that a callback starts, which may outlast it.</summary>
    private static readonly AsyncLocal<(IAkkaKvClient Client, TransactionBuffer Buffer)?> Current = new();

    /// <exception cref="InvalidOperationException">The callback has written, and has then returned false.</exception>
    public static async Task<T> RunAsync<T>(IAkkaKvClient client, TransactionBuffer buffer, Func<AkkaKvTransaction, Task<T>> body)
    {
        Current.Value = (client, buffer);
        var result = await body(new AkkaKvTransaction(client.Options, buffer)).ConfigureAwait(false);
        // False may decline the transaction or be its result, and either guess would corrupt some application's data.
        if (result is false && buffer.HasWrites)
        {
            throw new InvalidOperationException(
                "The transaction's callback wrote and then returned false, so nothing was committed. To discard the writes, call Abort "
                + "before returning. To commit them, return another type, such as an enum or a record.");
        }

        return result;
    }

    /// <exception cref="InvalidOperationException">The caller is inside a callback.</exception>
    public static void RejectNesting()
    {
        if (Current.Value is not { Buffer.HasEnded: false }) return;
        throw new InvalidOperationException(
            "TransactAsync was called inside a transaction's callback, where it would commit separately on every run. Use the callback's "
            + "AkkaKvTransaction, or call TransactAsync after the outer transaction.");
    }

    /// <summary>Rejects a separate write of a key that the caller's transaction uses, which would conflict on every run.</summary>
    /// <exception cref="InvalidOperationException">The caller is inside a callback that has read or written the key.</exception>
    public static void RejectDirectWrite(IAkkaKvClient client, ReadOnlyMemory<byte> key)
    {
        if (Current.Value is not { Buffer.HasEnded: false } callback || callback.Client != client || !callback.Buffer.Uses(key)) return;
        throw new InvalidOperationException(
            $"The key '{KeyText.Of(key)}' was written through the client inside a transaction that uses it. Write it through the "
            + "callback's AkkaKvTransaction instead.");
    }
}
