using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>The frames of a row stream between two nodes, with their checksums repaired.</summary>
internal sealed class StreamTarget : FuzzTarget
{
    private const int HeaderBytes = 16;

    /// <summary>A channel reserves a whole frame and a quarter more after its header.</summary>
    public override long FixedAllocationBytes =>
        base.FixedAllocationBytes + ((LaneInbox.MaximumMergedBytes + (2L * RowStreamRequest.MaximumFrameBytes)) * 5 / 4);

    public override IEnumerable<byte[]> Seeds()
    {
        yield return Encode(new RowStreamRequest(new RepairRange(4096, 8192, 20)) { From = "a"u8.ToArray(), FenceEpoch = 3, PurgeNumber = 2 });
        var responses = GoldenMessages.All.Where(message => message.Kind is MessageKind.ReplicaRows or MessageKind.ReplicaRefusal)
            .Select(message => Encode(ProtocolCodec.Decode(message.Kind, message.Body)));
        foreach (var pair in responses.Chunk(2)) yield return [.. pair[0], .. pair[^1]];
    }

    public override bool Run(byte[] input)
    {
        RepairChecksums(input);
        var connection = new MemoryStream(input);
        using var channel = new StreamChannel(connection);
        while (connection.Position < input.Length)
        {
            if (Receive(channel) is not { } frame) return false;
            AssertRoundTrip(frame, Encode, bytes =>
            {
                using var replay = new StreamChannel(new MemoryStream(bytes));
                return Receive(replay) ?? throw new InvalidOperationException("A frame that was written cannot be read.");
            });
        }

        return true;
    }

    private static object? Receive(StreamChannel channel)
    {
        try
        {
            var (kind, body) = channel.ReceiveAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();
            return kind switch
            {
                FrameKind.Request => StreamCodec.ReadRequest(body),
                FrameKind.Rows => StreamCodec.ReadRows(body),
                FrameKind.Refusal => StreamCodec.ReadRefusal(body),
                _ => null,
            };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;
        }
    }

    private static byte[] Encode(object frame)
    {
        var output = new MemoryStream();
        using var channel = new StreamChannel(output);
        if (frame is RowStreamRequest request) StreamCodec.Write(channel, request);
        else if (frame is ReplicaRows rows) StreamCodec.Write(channel, rows);
        else StreamCodec.Write(channel, (ReplicaRefusal)frame);
        channel.SendAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();
        return output.ToArray();
    }

    private static void RepairChecksums(Span<byte> rest)
    {
        for (var frame = 0; rest.Length >= HeaderBytes; frame++)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(rest);
            BinaryPrimitives.WriteInt32LittleEndian(rest[4..], ~length);
            if ((uint)length > rest.Length - HeaderBytes) return;
            BinaryPrimitives.WriteUInt64LittleEndian(rest[8..], XxHash3.HashToUInt64(rest.Slice(HeaderBytes, length), frame));
            rest = rest[(HeaderBytes + length)..];
        }
    }
}
