using AkkaKv.Protocol;
using AkkaKv.Protocol.Tests;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Fuzz;

/// <summary>Every message of <see cref="ProtocolCodec"/>. The input is one byte for the kind, followed by the body.</summary>
internal sealed class MessageTarget : FuzzTarget
{
    /// <summary>The generated parsers that the handwritten ones must agree with.</summary>
    private static readonly Dictionary<MessageKind, Func<byte[], IProtocolMessage>> Generated = new()
    {
        [MessageKind.Put] = body => ClientCodec.FromWire(Wire.Put.Parser.ParseFrom(body)),
        [MessageKind.Delete] = body => ClientCodec.FromWire(Wire.Delete.Parser.ParseFrom(body)),
        [MessageKind.Get] = body => ClientCodec.FromWire(Wire.Get.Parser.ParseFrom(body)),
        [MessageKind.Written] = body => ClientCodec.WrittenFromWire(Wire.WriteDone.Parser.ParseFrom(body)),
        [MessageKind.Deleted] = body => ClientCodec.DeletedFromWire(Wire.WriteDone.Parser.ParseFrom(body)),
        [MessageKind.Found] = body => ClientCodec.FromWire(Wire.Found.Parser.ParseFrom(body)),
        [MessageKind.NotFound] = body => ClientCodec.FromWire(Wire.NotFound.Parser.ParseFrom(body)),
        [MessageKind.LaneFrame] = body => GeneratedLanes.FromWire(Wire.LaneFrame.Parser.ParseFrom(body)),
        [MessageKind.LaneAck] = body => GeneratedLanes.FromWire(Wire.LaneAck.Parser.ParseFrom(body)),
        [MessageKind.ReplicaRead] = body => GeneratedLanes.FromWire(Wire.ReplicaRead.Parser.ParseFrom(body)),
        [MessageKind.ReplicaStore] = body => GeneratedLanes.FromWire(Wire.ReplicaStore.Parser.ParseFrom(body)),
        [MessageKind.ReplicaStored] = body => GeneratedLanes.FromWire(Wire.ReplicaStored.Parser.ParseFrom(body)),
        [MessageKind.ReplicaRecord] = body => GeneratedLanes.FromWire(Wire.ReplicaRecord.Parser.ParseFrom(body)),
        [MessageKind.RegisterPrepare] = body => GeneratedRegisters.PrepareOf(Wire.RegisterRequest.Parser.ParseFrom(body)),
        [MessageKind.RegisterAccept] = body => GeneratedRegisters.AcceptOf(Wire.RegisterRequest.Parser.ParseFrom(body)),
        [MessageKind.RegisterVote] = body => GeneratedRegisters.FromWire(Wire.RegisterVote.Parser.ParseFrom(body)),
    };

    public override IEnumerable<byte[]> Seeds() => GoldenMessages.All.Select(message => (byte[])[checked((byte)message.Kind), .. message.Body]);

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        var (kind, body) = ((MessageKind)input[0], input[1..]);
        var isValid = TryParse(() => ProtocolCodec.Decode(kind, body), out var message);
        if (Generated.TryGetValue(kind, out var generated)) AssertAgrees(message, () => generated(body), ProtocolCodec.Encode);
        if (!isValid) return false;

        var encoded = AssertRoundTrip(message!, ProtocolCodec.Encode, bytes => ProtocolCodec.Decode(ProtocolCodec.KindOf(message!), bytes));
        Assert.Equal(encoded.Length, ProtocolCodec.LengthOf(message!));
        return true;
    }

    /// <summary>Checks that a generated parser returns the same value as a handwritten one, or that both reject the input.</summary>
    internal static void AssertAgrees<T>(T? handwritten, Func<T> parseGenerated, Func<T, byte[]> encode)
        where T : class
    {
        T? generated = null;
        try
        {
            generated = parseGenerated();
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException or ArgumentException or OverflowException)
        {
            // The one known difference: generated parsers also count enclosing messages toward the limit of 100 nested groups.
            if (e.Message.Contains("levels of nesting", StringComparison.Ordinal)) return;
        }

        Assert.Equal(generated is not null, handwritten is not null);
        if (generated is not null) AssertSameBytes(encode(generated), encode(handwritten!));
    }
}
