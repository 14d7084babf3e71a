using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>
/// The bytes of a lane connection, from its preface to the reassembled items of its frames. The first byte of the
/// input is the size of each read. The result must not depend on it.
/// </summary>
internal sealed class LaneTarget : FuzzTarget
{
    private const ulong Session = 7;

    /// <summary>A receiver reserves a whole message after its header, and the input is received twice.</summary>
    public override long FixedAllocationBytes => base.FixedAllocationBytes + (2 * LaneConnection.MaximumMessageBytes);

    public override IEnumerable<byte[]> Seeds()
    {
        var hello = GoldenMessages.All.First(message => message.Kind == MessageKind.LaneHello);
        foreach (var (kind, body) in GoldenMessages.All.Where(message => message.Kind is MessageKind.Put or MessageKind.MultiGet))
        {
            var item = new LaneItem(1, kind, TimeSpan.FromSeconds(1), body);
            var half = body.Length / 2;
            yield return
            [
                9, .. LaneConnection.Preface, .. Envelope(hello.Kind, hello.Body),
                .. Frame(1, item, item with { Number = 2 }),
                .. Frame(2, item with { Number = 3, Body = body.AsMemory(0, half), TotalBytes = body.Length }),
                .. Frame(3, item with { Number = 3, Body = body.AsMemory(half), TotalBytes = body.Length, Offset = half }),
                .. Frame(4, item with { Number = 4, TotalBytes = LaneInbox.MaximumMessageBytes }),
                .. Envelope(MessageKind.LaneAck, ProtocolCodec.Encode(new LaneAck(Session, 1))),
            ];
        }
    }

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        List<byte> atOnce = [], inParts = [];
        var isValid = Receive(input.AsSpan(1), int.MaxValue, atOnce);
        Assert.Equal(isValid, Receive(input.AsSpan(1), input[0] + 1, inParts));
        AssertSameBytes([.. atOnce], [.. inParts]);
        return isValid;
    }

    private static bool Receive(ReadOnlySpan<byte> connection, int readBytes, List<byte> delivered)
    {
        var (receiver, inbox, hasPreface) = (new LaneReceiver(), new LaneInbox(), false);
        inbox.Open(Session);
        while (!connection.IsEmpty)
        {
            var buffer = receiver.GetMemory().Span;
            var count = Math.Min(Math.Min(readBytes, buffer.Length), connection.Length);
            Assert.NotEqual(0, count);
            connection[..count].CopyTo(buffer);
            connection = connection[count..];
            receiver.Advance(count);
            while (true)
            {
                IProtocolMessage? message;
                try
                {
                    hasPreface = hasPreface || receiver.TryTakePreface();
                    message = hasPreface ? receiver.Next() : null;
                }
                catch (Exception e) when (e is IOException or InvalidDataException)
                {
                    return false;
                }

                if (message is null) break;
                Deliver(message, inbox, delivered);
            }
        }

        return true;
    }

    private static void Deliver(IProtocolMessage message, LaneInbox inbox, List<byte> delivered)
    {
        delivered.AddRange(ProtocolCodec.Encode(message));
        if (message is not LaneFrame frame || !inbox.TryAccept(frame, out var items)) return;
        foreach (var item in items)
        {
            Assert.Equal(0, item.TotalBytes);
            delivered.AddRange(item.Body.Span);
        }
    }

    private static byte[] Frame(ulong sequence, params LaneItem[] items) =>
        Envelope(MessageKind.LaneFrame, ProtocolCodec.Encode(new LaneFrame(Session, sequence, [.. items], 1, default)));

    private static byte[] Envelope(MessageKind kind, byte[] body)
    {
        var header = new byte[LaneConnection.HeaderBytes];
        BinaryPrimitives.WriteInt32LittleEndian(header, LaneConnection.KindBytes + body.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(sizeof(int)), (ushort)kind);
        return [.. header, .. body];
    }
}
