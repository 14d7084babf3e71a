using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Selects the hidden keys of the Redis collections under a prefix. It must see all anchors before the first page.</summary>
/// <param name="prefix">The prefix.</param>
/// <param name="stored">The collections to leave out, because the cluster already has them.</param>
internal sealed class CollectionSelector(byte[] prefix, IReadOnlySet<Guid> stored)
{
    /// <summary>Without a prefix, all pages are selected, and this stays empty.</summary>
    private readonly HashSet<Guid> _ids = [];

    public bool HasAnchors { get; private set; }

    public static bool HasHead(BackupEntry entry) =>
        entry.Rows.Any(row => RecordCodec.Decode(row.Record).Versions.Any(version => CollectionTypes.IsReserved(version.ContentType)));

    public bool SelectsAnchor(BackupEntry entry) => entry.Rows.Aggregate(false, (isSelected, row) => TryAddAnchor(row) || isSelected);

    public bool SelectsPage(BackupEntry entry) => entry.Rows.Any(row => row.Key.Span.StartsWith(CollectionKeys.PagePrefix)
        && CollectionKeys.Parse(row.Key.Span) is var (id, _) && !stored.Contains(id) && (prefix.Length == 0 || _ids.Contains(id)));

    /// <summary>The anchor of a discarded subtree has an outdated key after a rename, so it is always restored.</summary>
    private bool TryAddAnchor(BackupRow row)
    {
        if (!row.Key.Span.StartsWith(CollectionKeys.AnchorPrefix) || CollectionKeys.Parse(row.Key.Span) is not var (id, page)) return false;
        if (stored.Contains(id)) return false;
        if (page == 0 && !RecordCodec.Decode(row.Record).Versions[0].Value.Span.StartsWith(prefix)) return false;
        if (page == 0 && prefix.Length > 0) _ids.Add(id);
        return HasAnchors = true;
    }
}
