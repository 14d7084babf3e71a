using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Watches keys for changes.</summary>
/// <remarks>
/// A watch delivers the current state of each changed key, at least once. Rapid changes may be coalesced, but the final state always
/// arrives. The watch starts when the enumeration does, and ends when it is disposed or canceled. If its node fails, the client resumes it
/// at another node. During an outage, it waits, even before it has started (<see cref="AkkaKvOptions.WatchStartTimeout"/>).
/// </remarks>
public static class AkkaKvWatchExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>
        /// Returns the current state of a key, and then each new state. <see cref="AkkaKvEntry{T}.Exists"/> is false while the key has no
        /// value. A value is decoded on first use, so an invalid one does not end the watch.
        /// </summary>
        /// <exception cref="AkkaKvRequestException">The watch failed.</exception>
        public IAsyncEnumerable<AkkaKvEntry<T>> WatchAsync<T>(string key, CancellationToken cancellationToken = default) =>
            ReadEntriesAsync<T>(client, new WatchKeys(KeyText.ToBytes(key)) { IncludesExisting = true }, cancellationToken);

        /// <summary>Returns the changes to the keys with a prefix. An empty prefix matches all keys.</summary>
        /// <exception cref="AkkaKvRequestException">The watch failed.</exception>
        public IAsyncEnumerable<AkkaKvChange<T>> WatchPrefixAsync<T>(string prefix, CancellationToken cancellationToken = default) =>
            client.WatchPrefixAsync<T>(prefix, null, cancellationToken);

        /// <inheritdoc cref="WatchPrefixAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public IAsyncEnumerable<AkkaKvChange<T>> WatchPrefixAsync<T>(
            string prefix, AkkaKvWatchOptions? options, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(prefix);
            var request = new WatchKeys(prefix)
            {
                IsPrefix = true,
                IncludesExisting = options?.IncludesExisting ?? false,
                ResumeToken = options?.ResumeToken ?? "",
            };
            return ReadChangesAsync<T>(client, request, cancellationToken);
        }
    }

    /// <summary>Decodes the events of a batch, such as one that an actor receives in a <see cref="WatchUpdate"/>.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="batch">The batch.</param>
    /// <param name="serializer">Decodes the values; null for the default.</param>
    /// <returns>The changes. Only the last has a <see cref="AkkaKvChange{T}.ResumeToken"/>.</returns>
    public static IReadOnlyList<AkkaKvChange<T>> ChangesOf<T>(this WatchBatch batch, AkkaKvSerializer? serializer = null)
    {
        ArgumentNullException.ThrowIfNull(batch);
        return [.. Decode<T>(batch, previousToken: "", serializer ?? AkkaKvSerializer.Default)];
    }

    /// <summary>A token covers its whole batch, so it would skip the rest of the batch for any but the last event.</summary>
    private static IEnumerable<AkkaKvChange<T>> Decode<T>(WatchBatch batch, string previousToken, AkkaKvSerializer serializer) =>
        batch.Events.Select((item, index) =>
            new AkkaKvChange<T>(item, index == batch.Events.Length - 1 ? batch.ResumeToken : previousToken, serializer));

    private static async IAsyncEnumerable<AkkaKvEntry<T>> ReadEntriesAsync<T>(
        IAkkaKvClient client, WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (string ETag, int Values)? reported = null;
        Found? row = null;
        await foreach (var batch in client.WatchAsync(request, cancellationToken).ConfigureAwait(false))
        {
            foreach (var item in batch.Events)
            {
                // A listing does not mention a missing key, so its absence is known only when the listing is complete.
                if (item is not WatchCaughtUp) row = (item as KeyChanged)?.Row;
                // The ETag stays the same when a sibling expires.
                var state = (row?.ETag ?? "", row?.Versions.Count(version => !version.IsDeleted) ?? 0);
                if (item is WatchReset || state == reported) continue;
                reported = state;
                yield return row is null ? new(request.Key, default) : new(request.Key, row, client.Options.Serializer, decodesOnUse: true);
            }
        }
    }

    private static async IAsyncEnumerable<AkkaKvChange<T>> ReadChangesAsync<T>(
        IAkkaKvClient client, WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var previousToken = request.ResumeToken;
        await foreach (var batch in client.WatchAsync(request, cancellationToken).ConfigureAwait(false))
        {
            foreach (var change in Decode<T>(batch, previousToken, client.Options.Serializer)) yield return change;
            previousToken = batch.ResumeToken;
        }
    }
}
