using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Decides which records belong in the key index: those with at least one sibling that is not a tombstone.</summary>
/// <remarks>
/// A quorum read finds a value only if one of its replicas holds that value, so a replica need not list the keys that it has deleted.
/// Expiry is ignored, because no write marks the moment at which a value expires. An expired key leaves the index when it is purged.
/// </remarks>
internal static class IndexedRecord
{
    public static bool IsIndexed(Record record)
    {
        foreach (var sibling in record.Siblings)
        {
            if (!sibling.IsTombstone) return true;
        }

        return false;
    }

    /// <summary>Inspects a record without decoding it. An invalid record is indexed, so that reading it reports the error.</summary>
    public static bool IsIndexed(ReadOnlyMemory<byte> encoded)
    {
        try
        {
            var reader = new WireReader(encoded);
            while (reader.Next())
            {
                if ((reader.Field, reader.Type) is not (Wire.Record.SiblingsFieldNumber, WireType.Bytes)) reader.Skip();
                else if (!IsTombstone(reader.Part())) return true;
            }

            return false;
        }
        catch (InvalidDataException)
        {
            return true;
        }
    }

    private static bool IsTombstone(WireReader sibling)
    {
        var isTombstone = false;
        while (sibling.Next())
        {
            if ((sibling.Field, sibling.Type) is (Wire.Sibling.IsTombstoneFieldNumber, WireType.Varint)) isTombstone = sibling.Flag();
            else sibling.Skip();
        }

        return isTombstone;
    }
}
