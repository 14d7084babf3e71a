using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Gives restored collections new IDs, so that they never share pages with those in the cluster. Pure.</summary>
internal static class RestoredCollections
{
    /// <summary>True for the write of a page, an anchor, or a head that has pages.</summary>
    public static bool HasId(Put put) =>
        CollectionKeys.Contains(put.Key.Span) || CollectionHead.IdOf(put.Value, put.ContentType) != Guid.Empty;

    public static bool HasPages(Sibling version) => CollectionHead.IdOf(version.Value, version.ContentType) != Guid.Empty;

    /// <summary>True for a head that an earlier release has bulk loaded with its old ID, whose pages belong to another key.</summary>
    public static bool HasForeignPages(Sibling version) => version.Dot.Actor.Replica == VersionActor.Restore && HasPages(version);

    public static Put WithNewId(Put put, uint restore)
    {
        if (CollectionKeys.Parse(put.Key.Span) is var (old, number))
        {
            var (id, isPage) = (CollectionHead.DeriveId(old, restore), put.Key.Span.StartsWith(CollectionKeys.PagePrefix));
            return put with
            {
                Key = isPage ? CollectionKeys.Page(id, number) : CollectionKeys.Anchor(id, number),
                ContentType = !isPage && number == 0 ? RestoredHead.PendingAnchorType : put.ContentType,
            };
        }

        var source = CollectionHead.IdOf(put.Value, put.ContentType);
        if (source == Guid.Empty) return put;
        return put with { Value = CollectionHead.WithId(put.Value.Span, CollectionHead.DeriveId(source, restore)) };
    }
}
