using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The results of an index query, in the order of the field and then of the key. Each enumeration runs the query.</summary>
/// <remarks>The properties describe the latest enumeration, so run only one at a time.</remarks>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class AkkaKvQuery<T> : IAsyncEnumerable<AkkaKvEntry<T>>
{
    private readonly IAsyncEnumerable<AkkaKvEntry<T>> _entries;

    internal AkkaKvQuery(IAkkaKvClient client, QueryIndex request, int? limit, CancellationToken cancellationToken) =>
        _entries = ReadAsync(client, request, limit, cancellationToken);

    /// <summary>
    /// True if a partition lacked its quorum, so that entries may be missing or outdated. Read it after the enumeration. It is always false
    /// without <see cref="AkkaKvQueryOptions.AllowIncomplete"/>.
    /// </summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>
    /// After an enumeration has ended at its <see cref="AkkaKvQueryOptions.Limit"/>, the <see cref="AkkaKvQueryOptions.Cursor"/> of the
    /// remaining results. Empty if there are none.
    /// </summary>
    public ReadOnlyMemory<byte> NextCursor { get; private set; }

    /// <inheritdoc/>
    public IAsyncEnumerator<AkkaKvEntry<T>> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        _entries.GetAsyncEnumerator(cancellationToken);

    private async IAsyncEnumerable<AkkaKvEntry<T>> ReadAsync(
        IAkkaKvClient client, QueryIndex request, int? limit, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IsIncomplete = false;
        NextCursor = request.Cursor;
        await foreach (var page in RetryingRequest.ReadPagesAsync(client, request, limit, cancellationToken).ConfigureAwait(false))
        {
            IsIncomplete |= page.IsIncomplete;
            foreach (var row in page.Rows) yield return new AkkaKvEntry<T>(row.Key, row.Row, client.Options.Serializer, decodesOnUse: true);
            NextCursor = page.Next;
        }
    }
}
