using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Maps the numeric cursors of <c>SCAN</c> to positions in a listing, through reserved keys that every node can read.</summary>
/// <remarks>
/// A position is a key of up to 1,024 bytes, but clients parse a cursor as a number, some of them as a double. A cursor is therefore a
/// 52-bit hash of its position. Scans that stop at the same key share one record, so repeating a scan adds no data.
/// </remarks>
internal static class ScanCursors
{
    /// <summary>A record is renewed when less than this remains, so every cursor is valid for at least this long.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private const ulong Mask = (1UL << 52) - 1;

    public static byte[] KeyOf(ulong cursor) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\0akkakv/redis/cursor/{cursor}"));

    /// <summary>The first cursor that is tried for a position. It is never 0.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> position) => (BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(position)) & Mask) + 1;

    public static async ValueTask<(ulong Cursor, RequestFailure? Failure)> SaveAsync(IClusterClient cluster, ReadOnlyMemory<byte> position)
    {
        for (var cursor = HashOf(position.Span); ; cursor++)
        {
            var reply = await ReadAsync(cluster, cursor).ConfigureAwait(false);
            if (reply is RequestFailure failure) return (0, failure);
            if (reply is Found found)
            {
                if (!PositionOf(found).Span.SequenceEqual(position.Span)) continue;
                if (found.Versions.Any(version => version.TimeToLive >= Lifetime)) return (cursor, null);
            }

            reply = await cluster.SendWithRetriesAsync(new Put(KeyOf(cursor), position)
            {
                IsFromNode = true,
                IsStrict = true,
                W = Consistency.Quorum,
                Context = (reply as Found)?.Context ?? default,
                TimeToLive = 2 * Lifetime,
            }).ConfigureAwait(false);
            return (cursor, reply as RequestFailure);
        }
    }

    /// <summary>The position is empty if the cursor is unknown or has expired.</summary>
    public static async ValueTask<(ReadOnlyMemory<byte> Position, RequestFailure? Failure)> FindAsync(IClusterClient cluster, ulong cursor)
    {
        var reply = await ReadAsync(cluster, cursor).ConfigureAwait(false);
        return (reply is Found found ? PositionOf(found) : default, reply as RequestFailure);
    }

    private static ValueTask<ClientReply> ReadAsync(IClusterClient cluster, ulong cursor) =>
        cluster.SendWithRetriesAsync(new Get(KeyOf(cursor)) { IsFromNode = true, IsStrict = true, R = Consistency.Quorum });

    /// <summary>Concurrent scans can write siblings. Returns an empty position unless they agree.</summary>
    private static ReadOnlyMemory<byte> PositionOf(Found found)
    {
        var positions = found.Versions.Where(version => !version.IsDeleted).Select(version => version.Value).ToList();
        return positions.TrueForAll(position => position.Span.SequenceEqual(positions[0].Span)) ? positions[0] : default;
    }
}
