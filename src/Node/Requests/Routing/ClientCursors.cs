using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts between the cursors of clients and the positions of coordinators (<see cref="ListingCursor"/>).</summary>
/// <remarks>
/// Until the upgrade is finalized, the next page may go to a node of version 0.5.0, which returns and expects bare positions.
/// </remarks>
internal static class ClientCursors
{
    /// <inheritdoc cref="ListingCursor.Open"/>
    public static IListing? Open(IListing request, Ring? ring) => ListingCursor.Open(request) ?? (AreChecked(ring) ? null : request);

    /// <inheritdoc cref="ListingCursor.Seal"/>
    public static ClientReply Seal(IListing request, ClientReply reply, Ring ring) =>
        AreChecked(ring) ? ListingCursor.Seal(request, reply) : reply;

    /// <summary>The position of a cursor; null if the cursor is invalid.</summary>
    public static ReadOnlyMemory<byte>? PositionOf(IListing listing, ReadOnlyMemory<byte> cursor, Ring? ring)
    {
        if (ListingCursor.TryRead(listing, cursor, out var position)) return position;
        if (AreChecked(ring)) return null;
        return cursor;
    }

    /// <inheritdoc cref="ListingCursor.Of"/>
    public static ReadOnlyMemory<byte> CursorOf(IListing listing, ReadOnlyMemory<byte> position, Ring? ring) =>
        AreChecked(ring) ? ListingCursor.Of(listing, position) : position;

    private static bool AreChecked(Ring? ring) => ring is not null && VersionGate.CheckedCursors.IsOpenIn(ring.Document);
}
