using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>The wire format of <c>POST /kv:batch</c>, which carries binary client requests over plain HTTP.</summary>
/// <remarks>
/// Both bodies are a sequence of items. An item has a little-endian header (body length: 32 bits, kind: 16, request number: 64,
/// timeout in milliseconds: 32), followed by the encoded message. Responses arrive in any order, under the numbers of their requests.
/// A <see cref="WatchKeys"/> must be alone in its batch. Its responses continue until a failure ends the watch or the client disconnects.
/// </remarks>
internal static class BatchFormat
{
    public const string Path = "/kv:batch";
    public const string ContentType = "application/vnd.akkakv.batch";
    public const string ClusterIdHeader = "X-AkkaKv-Cluster-Id";
    public const string RingEpochHeader = "X-AkkaKv-Ring-Epoch";
    public const string KeepAliveHeader = "X-AkkaKv-Keep-Alive";
    public const int HeaderBytes = 18;
    public const int MaximumItems = 64;

    /// <summary>Only a <see cref="Transact"/> that is alone in its batch may exceed this size.</summary>
    public const int MaximumRequestBytes = HeaderBytes + LaneInbox.MaximumMessageBytes;

    public static void WriteHeader(IBufferWriter<byte> output, LaneItem item)
    {
        var header = output.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, item.Body.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(header[4..], (ushort)item.Kind);
        BinaryPrimitives.WriteUInt64LittleEndian(header[6..], item.Number);
        BinaryPrimitives.WriteUInt32LittleEndian(header[14..], (uint)Math.Clamp(item.Remaining.TotalMilliseconds, 0, uint.MaxValue));
        output.Advance(HeaderBytes);
    }

    /// <summary>Encodes a request body.</summary>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<LaneItem> items)
    {
        Invariant.Assert(items.Count > 0);
        var output = new ArrayBufferWriter<byte>(items.Sum(item => HeaderBytes + item.Body.Length));
        foreach (var item in items)
        {
            WriteHeader(output, item);
            output.Write(item.Body.Span);
        }

        return output.WrittenMemory;
    }

    /// <summary>Decodes a complete body. The items share its memory.</summary>
    /// <exception cref="InvalidDataException">The body is malformed or has too many items.</exception>
    public static List<LaneItem> Decode(ReadOnlyMemory<byte> body)
    {
        var items = new List<LaneItem>();
        while (!body.IsEmpty)
        {
            if (items.Count == MaximumItems) throw new InvalidDataException($"A batch may contain at most {MaximumItems} requests.");
            if (body.Length < HeaderBytes || body.Length - HeaderBytes < BodyLength(body.Span))
                throw new InvalidDataException("The batch is truncated.");
            items.Add(ReadItem(body.Span, body.Slice(HeaderBytes, BodyLength(body.Span))));
            body = body[(HeaderBytes + items[^1].Body.Length)..];
        }

        return items;
    }

    /// <summary>Reads the next item of a streamed body; null at its end.</summary>
    /// <exception cref="IOException">The body is truncated.</exception>
    /// <exception cref="InvalidDataException">The item has an invalid length.</exception>
    public static async ValueTask<LaneItem?> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        var header = new byte[HeaderBytes];
        var count = await stream.ReadAsync(header, cancellationToken).ConfigureAwait(false);
        if (count == 0) return null;
        await stream.ReadExactlyAsync(header.AsMemory(count), cancellationToken).ConfigureAwait(false);
        var body = new byte[BodyLength(header)];
        await stream.ReadExactlyAsync(body, cancellationToken).ConfigureAwait(false);
        return ReadItem(header, body);
    }

    /// <exception cref="InvalidDataException">The length is invalid.</exception>
    public static int BodyLength(ReadOnlySpan<byte> header, int limit = LaneInbox.MaximumMergedBytes)
    {
        var length = BinaryPrimitives.ReadInt32LittleEndian(header);
        return length >= 0 && length <= limit
            ? length
            : throw new InvalidDataException("The batch contains an item with an invalid length.");
    }

    public static LaneItem ReadItem(ReadOnlySpan<byte> header, ReadOnlyMemory<byte> body) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(header[6..]),
        (MessageKind)BinaryPrimitives.ReadUInt16LittleEndian(header[4..]),
        TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(header[14..])),
        body);
}
