using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Lists keys in ascending byte order, by prefix and range.</summary>
/// <remarks>
/// The cost depends on the number of keys returned. A listing is not a snapshot: a key that exists throughout appears exactly once, and a
/// key that is written or deleted meanwhile may or may not appear. Until enough nodes have built their key indexes, these methods throw an
/// <see cref="AkkaKvRequestException"/> whose failure is <see cref="IndexNotReady"/>.
/// </remarks>
public static class AkkaKvListExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Returns the keys with a prefix and their values, in key order. An empty prefix matches all keys.</summary>
        /// <exception cref="AkkaKvRequestException">The listing failed, or a value is not a valid <typeparamref name="T"/>.</exception>
        public IAsyncEnumerable<AkkaKvEntry<T>> ListAsync<T>(string prefix, CancellationToken cancellationToken = default) =>
            client.ListAsync<T>(prefix, null, cancellationToken);

        /// <inheritdoc cref="ListAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public IAsyncEnumerable<AkkaKvEntry<T>> ListAsync<T>(
            string prefix, AkkaKvListOptions? options, CancellationToken cancellationToken = default) =>
            ReadAsync(
                client, RequestOf(prefix, options), options?.Limit,
                row => new AkkaKvEntry<T>(row.Key, row.Row, client.Options.Serializer, decodesOnUse: true),
                cancellationToken);

        /// <summary>Returns the keys with a prefix, in key order, without their values. An empty prefix matches all keys.</summary>
        /// <exception cref="AkkaKvRequestException">The listing failed.</exception>
        /// <exception cref="InvalidOperationException">A key is not valid UTF-8.</exception>
        public IAsyncEnumerable<string> ListKeysAsync(string prefix, CancellationToken cancellationToken = default) =>
            client.ListKeysAsync(prefix, null, cancellationToken);

        /// <inheritdoc cref="ListKeysAsync(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public IAsyncEnumerable<string> ListKeysAsync(
            string prefix, AkkaKvListOptions? options, CancellationToken cancellationToken = default) =>
            ReadAsync(client, RequestOf(prefix, options) with { OmitsValues = true }, options?.Limit, KeyOf, cancellationToken);
    }

    private static ListKeys RequestOf(string prefix, AkkaKvListOptions? options)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (options is null) return new ListKeys(prefix);
        if (options.Limit < 1) throw new ArgumentException("Limit must be at least 1, or null for all keys.", nameof(options));
        if (options is { From: not null, After: not null }) throw new ArgumentException("Set From or After, not both.", nameof(options));
        return new ListKeys(prefix)
        {
            From = options.After is [_, ..] last ? KeyBounds.After(KeyText.ToBytes(last).Span) : KeyText.ToBytes(options.From ?? ""),
            Until = KeyText.ToBytes(options.Until ?? ""),
            R = options.Consistency,
            Timeout = options.Timeout,
        };
    }

    private static async IAsyncEnumerable<T> ReadAsync<T>(
        IAkkaKvClient client, ListKeys request, int? limit, Func<ScanRow, T> convert,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var page in RetryingRequest.ReadPagesAsync(client, request, limit, cancellationToken).ConfigureAwait(false))
        {
            foreach (var row in page.Rows) yield return convert(row);
        }
    }

    private static string KeyOf(ScanRow row) => System.Text.Unicode.Utf8.IsValid(row.Key.Span)
        ? Encoding.UTF8.GetString(row.Key.Span)
        : throw new InvalidOperationException(
            $"The key {KeyText.Of(row.Key)} is not valid UTF-8. To list binary keys, send a {nameof(ListKeys)} request.");
}
