using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Replaces the summary of each Redis collection in a listing with one row for each of its parts.</summary>
/// <param name="client">The connection.</param>
/// <param name="timeout">How long each request is retried.</param>
/// <param name="keepsContentTypes">False for a format in which a part would become a plain value.</param>
internal sealed class CollectionExporter(KvClient client, TimeSpan timeout, bool keepsContentTypes)
{
    private long _skipped;
    private byte[]? _firstSkipped;

    /// <summary>Describes the collections that could not be read; null if there were none.</summary>
    public string? Warning => _firstSkipped is null ? null
        : $"Skipped {_skipped:N0} unreadable Redis {(_skipped == 1 ? "collection" : "collections")} in ordinary keys, such as "
            + $"{ReadableText.Of(Encoding.UTF8.GetString(_firstSkipped))}. Delete those keys, or overwrite them.";

    public async IAsyncEnumerable<KvRow> ExpandAsync(IAsyncEnumerable<KvRow> rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            // An ordinary key shows the stored form if it has pages or siblings. An import would reject it.
            if (row.Versions.Any(IsHead))
            {
                _skipped++;
                _firstSkipped ??= row.Key;
                var others = row.Versions.Where(version => !IsHead(version)).ToList();
                if (others.Exists(version => version.Value is not null)) yield return row with { Versions = others };
                continue;
            }

            if (row.Versions is not [var summary] || CollectionTypes.Of(summary.ContentType, CollectionForm.Summary) is not { } type)
            {
                yield return row;
                continue;
            }

            if (!keepsContentTypes) throw Failure(row, "is a Redis collection, which this format cannot hold.", "Export to JSON Lines.");
            var (partType, cursor, parts) = (type.ContentType(CollectionForm.Part), (string?)null, 0L);
            do
            {
                var response = await client.SendAsync(KvRequest.ReadElements(row.Key, cursor), timeout, cancellation);
                // The key was deleted after it was listed.
                if (!response.IsSuccess && response.Error is ("NotFound", _) && cursor is null) break;
                Check(response, row, partType);
                foreach (var part in Exporter.SplitLines(response.Body))
                {
                    var version = new KvVersion(part.ToArray(), null, partType, summary.ExpiresAt);
                    yield return new KvRow(row.Key, [version]) { IsContinuation = parts++ > 0 };
                }

                cursor = response.Cursor;
            }
            while (cursor is not null);
        }
    }

    private static bool IsHead(KvVersion version) => CollectionTypes.Of(version.ContentType, CollectionForm.Head) is not null;

    private static void Check(KvResponse response, KvRow row, string partType)
    {
        if (response.IsSuccess && response.ContentType == partType) return;
        throw response.IsSuccess || response.Error is ("NotFound" or "PreconditionFailed" or "UnfitValue", _)
            ? Failure(row, "is a Redis collection that changed while it was read.", "Pause its writers, or use `akkakv backup`.")
            : response.ToException();
    }

    private static CliException Failure(KvRow row, string what, string nextStep) =>
        new(ExitCode.Failed, $"The key {ReadableText.Of(Encoding.UTF8.GetString(row.Key))} {what}", nextStep);
}
