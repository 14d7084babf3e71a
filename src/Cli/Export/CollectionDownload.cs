using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Reads the parts of one Redis collection, which clients may be changing.</summary>
/// <remarks>
/// One response is atomic. For a larger collection, the method depends on the type. Sets and sorted sets are scanned. A hash is scanned and
/// then sorted into insertion order. A list or stream is read by position, and if it changes meanwhile, as a <see cref="CollectionDelta"/>.
/// </remarks>
/// <param name="send">Sends a request, with retries.</param>
/// <param name="key">The collection's key.</param>
/// <param name="type">The type that the listing showed.</param>
/// <param name="spillDirectory">Holds temporary files; null for the system's temporary directory.</param>
internal sealed class CollectionDownload(
    Func<KvRequest, CancellationToken, Task<KvResponse>> send, byte[] key, CollectionType type, string? spillDirectory)
{
    /// <summary>How many rounds may bring a download no closer to its end before it fails.</summary>
    private const int FruitlessRoundsLimit = 20;

    public static CliException Failure(byte[] key, string what, string nextStep) =>
        new(ExitCode.Failed, $"The key {ReadableText.Of(Encoding.UTF8.GetString(key))} {what}", nextStep);

    /// <summary>Returns the encoded parts, or none if the key has been deleted since it was listed.</summary>
    /// <exception cref="CliException">A request has failed, or the collection changes faster than it can be read.</exception>
    public async IAsyncEnumerable<byte[]> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var response = await ReadPageAsync(cursor: null, cancellation);
        if (IsDeleted(response)) yield break;
        Check(response);
        if (type != CollectionType.Hash && (response.Cursor is null || type is CollectionType.Set or CollectionType.SortedSet))
        {
            await foreach (var page in PagesFromAsync(response, cancellation))
            {
                Check(page);
                foreach (var part in Exporter.SplitLines(page.Body)) yield return part.ToArray();
            }

            yield break;
        }

        using var spool = new ElementSpool(spillDirectory);
        var batches = type == CollectionType.Hash
            ? await SpoolHashAsync(response, spool, cancellation)
            : await SpoolByPositionAsync(response, spool, cancellation);
        foreach (var part in CollectionPart.Split(0, batches.SelectMany(spool.Read), hasMore: false)) yield return part.Encode();
    }

    private static bool IsDeleted(KvResponse response) => !response.IsSuccess && response.Error is ("NotFound", _);

    private static bool IsChanged(KvResponse response) => !response.IsSuccess && response.Error is ("PreconditionFailed", _);

    private static T Decode<T>(KvResponse response, Func<T> decode)
    {
        try
        {
            return decode();
        }
        catch (FormatException exception)
        {
            throw CliException.BadResponse(response.Server, exception);
        }
    }

    private static List<CollectionPart> PartsOf(KvResponse page) =>
        Decode(page, () => Exporter.SplitLines(page.Body).Select(CollectionPart.Decode).ToList());

    private Task<KvResponse> ReadPageAsync(string? cursor, CancellationToken cancellation) =>
        send(KvRequest.ReadElements(key, cursor), cancellation);

    /// <summary>Returns a response and those that continue it. A failure is the last one.</summary>
    private async IAsyncEnumerable<KvResponse> PagesFromAsync(KvResponse page, [EnumeratorCancellation] CancellationToken cancellation)
    {
        yield return page;
        while (page is { IsSuccess: true, Cursor: { } cursor })
        {
            page = await ReadPageAsync(cursor, cancellation);
            yield return page;
        }
    }

    /// <summary>Returns the addresses of the fields in insertion order. Starts over if another hash replaces the key.</summary>
    private async Task<List<long>> SpoolHashAsync(KvResponse first, ElementSpool spool, CancellationToken cancellation)
    {
        for (var round = 0; round < FruitlessRoundsLimit; round++)
        {
            if (await TrySpoolHashAsync(first, spool, cancellation) is { } fields) return fields;
            first = await ReadPageAsync(cursor: null, cancellation);
        }

        throw Changing();
    }

    private async Task<List<long>?> TrySpoolHashAsync(KvResponse first, ElementSpool spool, CancellationToken cancellation)
    {
        var fields = new List<(ulong Sequence, long Address)>();
        await foreach (var page in PagesFromAsync(first, cancellation))
        {
            if (IsDeleted(page)) return [];
            if (IsChanged(page)) return null;
            Check(page);
            foreach (var element in PartsOf(page).SelectMany(part => part.Elements))
            {
                var sequence = Decode(page, () => ulong.Parse(element[2].Span, CultureInfo.InvariantCulture));
                fields.Add((sequence, spool.Add([[.. element.Take(2)]])));
            }
        }

        fields.Sort();
        return fields.ConvertAll(field => field.Address);
    }

    private async Task<List<long>> SpoolByPositionAsync(KvResponse first, ElementSpool spool, CancellationToken cancellation)
    {
        var batches = new List<long>();
        await foreach (var page in PagesFromAsync(first, cancellation))
        {
            if (IsDeleted(page)) return [];
            if (IsChanged(page)) return await SpoolByLeafAsync(spool, cancellation);
            Check(page);
            batches.AddRange(PartsOf(page).Select(part => spool.Add(part.Elements)));
        }

        return batches;
    }

    private async Task<List<long>> SpoolByLeafAsync(ElementSpool spool, CancellationToken cancellation)
    {
        var leaves = new Dictionary<ulong, long>();
        var fewestMissingBytes = long.MaxValue;
        var fruitlessRounds = 0;
        while (fruitlessRounds < FruitlessRoundsLimit)
        {
            var response = await send(KvRequest.ReadLeaves(key, CollectionDelta.EncodeChecksums(leaves.Keys)), cancellation);
            if (IsDeleted(response)) return [];
            // The checksums exceed the node's limit.
            if (response.Status is HttpStatusCode.RequestEntityTooLarge) break;
            Check(response);
            var delta = Decode(response, () => CollectionDelta.Decode(response.Body));
            foreach (var leaf in delta.Leaves) leaves[leaf.Checksum] = spool.Add(leaf.Elements);
            if (delta.Order is { } order) return [.. order.Select(checksum => leaves[checksum]), spool.Add(delta.Trailer)];
            fruitlessRounds = delta.MissingBytes < fewestMissingBytes ? 0 : fruitlessRounds + 1;
            fewestMissingBytes = Math.Min(fewestMissingBytes, delta.MissingBytes);
        }

        throw Changing();
    }

    private void Check(KvResponse response)
    {
        if (response.IsSuccess && response.ContentType == type.ContentType(CollectionForm.Part)) return;
        throw response.IsSuccess || response.Error is ("NotFound" or "PreconditionFailed" or "UnfitValue", _)
            ? Failure(key, "is a Redis collection that was deleted or replaced while it was read.", "Run the export again.")
            : response.ToException();
    }

    private CliException Changing() =>
        Failure(key, "is a Redis collection that changes faster than it can be read.", "Pause its writers, or use `akkakv backup`.");
}
