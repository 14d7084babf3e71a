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

    /// <summary>True to skip an unreadable collection instead of failing.</summary>
    public bool AllowsLoss { get; init; }

    /// <summary>Holds temporary files; null for the system's temporary directory.</summary>
    public string? SpillDirectory { get; init; }

    public async IAsyncEnumerable<KvRow> ExpandAsync(IAsyncEnumerable<KvRow> rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            // An ordinary key shows the stored form if it has pages or siblings. An import would reject it.
            if (row.Versions.Any(IsHead))
            {
                const string Advice = $"Delete or overwrite the key, or use {AllowLossOption.Name} to skip it.";
                if (!AllowsLoss) throw Failure(row, "is a Redis collection in an ordinary key, and cannot be read.", Advice);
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
            var isContinuation = false;
            await foreach (var part in new CollectionDownload(SendAsync, row.Key, type, SpillDirectory).ReadAsync(cancellation))
            {
                var version = new KvVersion(part, null, type.ContentType(CollectionForm.Part), summary.ExpiresAt);
                yield return new KvRow(row.Key, [version]) { IsContinuation = isContinuation };
                isContinuation = true;
            }
        }
    }

    private static bool IsHead(KvVersion version) => CollectionTypes.Of(version.ContentType, CollectionForm.Head) is not null;

    private static CliException Failure(KvRow row, string what, string nextStep) => CollectionDownload.Failure(row.Key, what, nextStep);

    private Task<KvResponse> SendAsync(KvRequest request, CancellationToken cancellation) =>
        client.SendAsync(request, timeout, cancellation);
}
