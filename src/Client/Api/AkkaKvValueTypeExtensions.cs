using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Reads of numbers and other value types, which return null, never 0, for a key without a value.</summary>
/// <remarks>These are in their own class, because overloads in one class cannot differ only in their constraints.</remarks>
public static class AkkaKvValueTypeExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Returns a key's value, or null if it has none. Siblings are merged with <see cref="IMergeable{T}"/>.</summary>
        /// <exception cref="AkkaKvSiblingsException">The key has different concurrent values that the type cannot merge.</exception>
        /// <exception cref="AkkaKvRequestException">The key could not be read.</exception>
        public Task<T?> GetValueAsync<T>(string key, CancellationToken cancellationToken = default)
            where T : struct =>
            client.GetValueAsync<T>(key, null, cancellationToken);

        /// <inheritdoc cref="GetValueAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<T?> GetValueAsync<T>(string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
            where T : struct
        {
            var get = RequestBuilder.Get(KeyText.ToBytes(key), options, omitsMetadata: true);
            return await RequestBuilder.SendAsync(client, get, cancellationToken).ConfigureAwait(false) is Found found
                ? new DecodedSiblings<T>(get.Key, found, client.Options.Serializer).Resolve()
                : null;
        }
    }

    /// <summary>Returns a key's value, or null if it has none. The transaction commits only if the key is unchanged.</summary>
    public static Task<T?> GetValueAsync<T>(this AkkaKvTransaction transaction, string key)
        where T : struct
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return transaction.GetNullableAsync<T>(key);
    }
}
