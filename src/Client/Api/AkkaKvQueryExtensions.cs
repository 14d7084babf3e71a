using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Finds values by an indexed field.</summary>
/// <remarks>
/// <para>The value to find is serialized with the client's JSON options, so a <see cref="Guid"/>, a date or an enum matches a stored field
/// of the same type. A converter on the property itself does not apply: pass the string or number that it writes, or an
/// <see cref="IndexValue"/>.</para>
/// <para>A key matches if any sibling or array element does, and appears once for each distinct matching value. A query is not a snapshot.
/// The enumeration throws an <see cref="AkkaKvRequestException"/> if it fails; while the index is being built, the failure is
/// <see cref="IndexNotReady"/>.</para>
/// </remarks>
public static class AkkaKvQueryExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Returns the entries whose indexed field equals a value, in key order.</summary>
        /// <exception cref="ArgumentException">The value is not serialized as a JSON string, number or Boolean.</exception>
        public AkkaKvQuery<T> QueryAsync<T>(string index, object value, CancellationToken cancellationToken = default) =>
            client.QueryAsync<T>(index, value, null, cancellationToken);

        /// <inheritdoc cref="QueryAsync{T}(IAkkaKvClient, string, object, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public AkkaKvQuery<T> QueryAsync<T>(
            string index, object value, AkkaKvQueryOptions? options, CancellationToken cancellationToken = default)
        {
            if (value is null) throw new ArgumentNullException(nameof(value), "Null is not indexed, so a query cannot find it.");
            var request = RequestOf(index, options) with { EqualTo = IndexValueCodec.Encode(client.Options.Serializer, value) };
            return new AkkaKvQuery<T>(client, request, options?.Limit, cancellationToken);
        }

        /// <summary>
        /// Returns the entries whose indexed field is at least <paramref name="from"/> and less than <paramref name="until"/>, in the order
        /// of the field. A null bound leaves that end open. Strings, including serialized dates, compare by their UTF-8 bytes.
        /// </summary>
        /// <exception cref="ArgumentException">A bound is not serialized as a JSON string, number or Boolean.</exception>
        public AkkaKvQuery<T> QueryRangeAsync<T>(
            string index, object? from, object? until, CancellationToken cancellationToken = default) =>
            client.QueryRangeAsync<T>(index, from, until, null, cancellationToken);

        /// <inheritdoc cref="QueryRangeAsync{T}(IAkkaKvClient, string, object, object, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public AkkaKvQuery<T> QueryRangeAsync<T>(
            string index, object? from, object? until, AkkaKvQueryOptions? options, CancellationToken cancellationToken = default)
        {
            var request = RequestOf(index, options) with
            {
                From = from is null ? null : IndexValueCodec.Encode(client.Options.Serializer, from),
                Until = until is null ? null : IndexValueCodec.Encode(client.Options.Serializer, until),
            };
            return new AkkaKvQuery<T>(client, request, options?.Limit, cancellationToken);
        }
    }

    private static QueryIndex RequestOf(string index, AkkaKvQueryOptions? options)
    {
        ArgumentNullException.ThrowIfNull(index);
        if (options is null) return new QueryIndex(index);
        if (options.Limit < 1) throw new ArgumentException("Limit must be at least 1, or null for all results.", nameof(options));
        return new QueryIndex(index)
        {
            Cursor = options.Cursor,
            AllowIncomplete = options.AllowIncomplete,
            R = options.Consistency,
            Timeout = options.Timeout,
        };
    }
}
