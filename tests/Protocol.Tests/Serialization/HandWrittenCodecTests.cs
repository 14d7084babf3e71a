using CsCheck;
using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

/// <summary>
/// The hand-written codecs match the generated types: they write the same bytes, and they accept and reject the same input.
/// </summary>
/// <remarks>
/// One difference, which random input does not reach: the generated types count both messages and groups toward the nesting limit of 100,
/// while the hand-written reader counts only groups.
/// </remarks>
public class HandWrittenCodecTests
{
    private static readonly (Type Type, Func<IProtocolMessage, IMessage> Write, Func<byte[], IProtocolMessage> Read)[] Written =
    [
        (typeof(LaneFrame), m => GeneratedLanes.ToWire((LaneFrame)m), b => GeneratedLanes.FromWire(Wire.LaneFrame.Parser.ParseFrom(b))),
        (typeof(LaneAck), m => GeneratedLanes.ToWire((LaneAck)m), b => GeneratedLanes.FromWire(Wire.LaneAck.Parser.ParseFrom(b))),
        (typeof(ReplicaRead), m => GeneratedLanes.ToWire((ReplicaRead)m), b => GeneratedLanes.FromWire(Wire.ReplicaRead.Parser.ParseFrom(b))),
        (typeof(ReplicaStore), m => GeneratedLanes.ToWire((ReplicaStore)m), b => GeneratedLanes.FromWire(Wire.ReplicaStore.Parser.ParseFrom(b))),
        (typeof(ReplicaStored), m => GeneratedLanes.ToWire((ReplicaStored)m), b => GeneratedLanes.FromWire(Wire.ReplicaStored.Parser.ParseFrom(b))),
        (typeof(ReplicaRecord), m => GeneratedLanes.ToWire((ReplicaRecord)m), b => GeneratedLanes.FromWire(Wire.ReplicaRecord.Parser.ParseFrom(b))),
        (typeof(RegisterPrepare), m => GeneratedRegisters.ToWire((RegisterPrepare)m), b => GeneratedRegisters.PrepareOf(Wire.RegisterRequest.Parser.ParseFrom(b))),
        (typeof(RegisterQuery), m => GeneratedRegisters.ToWire((RegisterQuery)m), b => GeneratedRegisters.QueryOf(Wire.RegisterRequest.Parser.ParseFrom(b))),
        (typeof(RegisterAccept), m => GeneratedRegisters.ToWire((RegisterAccept)m), b => GeneratedRegisters.AcceptOf(Wire.RegisterRequest.Parser.ParseFrom(b))),
        (typeof(RegisterVote), m => GeneratedRegisters.ToWire((RegisterVote)m), b => GeneratedRegisters.FromWire(Wire.RegisterVote.Parser.ParseFrom(b))),
        (typeof(RegisterVectorQuery), m => GeneratedRegisters.ToWire((RegisterVectorQuery)m), b => GeneratedRegisters.FromWire(Wire.RegisterVectorQuery.Parser.ParseFrom(b))),
        (typeof(RegisterVector), m => GeneratedRegisters.ToWire((RegisterVector)m), b => GeneratedRegisters.FromWire(Wire.RegisterVector.Parser.ParseFrom(b))),
        (typeof(StageIntent), m => GeneratedIntents.ToWire((StageIntent)m), b => GeneratedIntents.FromWire(Wire.StageIntent.Parser.ParseFrom(b))),
        (typeof(ResolveIntent), m => GeneratedIntents.ToWire((ResolveIntent)m), b => GeneratedIntents.FromWire(Wire.ResolveIntent.Parser.ParseFrom(b))),
        (typeof(StepResults), m => GeneratedIntents.ToWire((StepResults)m), b => GeneratedIntents.FromWire(Wire.StepResults.Parser.ParseFrom(b))),
        (typeof(Put), m => ClientCodec.ToWire((Put)m), b => ClientCodec.FromWire(Wire.Put.Parser.ParseFrom(b))),
        (typeof(Delete), m => ClientCodec.ToWire((Delete)m), b => ClientCodec.FromWire(Wire.Delete.Parser.ParseFrom(b))),
        (typeof(Written), m => ClientCodec.ToWire((Written)m), b => ClientCodec.WrittenFromWire(Wire.WriteDone.Parser.ParseFrom(b))),
        (typeof(Deleted), m => ClientCodec.ToWire((Deleted)m), b => ClientCodec.DeletedFromWire(Wire.WriteDone.Parser.ParseFrom(b))),
        (typeof(Added), m => ClientCodec.ToWire((Added)m), b => ClientCodec.AddedFromWire(Wire.WriteDone.Parser.ParseFrom(b))),
        (typeof(Acquired), m => ClientCodec.ToWire((Acquired)m), b => ClientCodec.AcquiredFromWire(Wire.WriteDone.Parser.ParseFrom(b))),
        (typeof(Found), m => ClientCodec.ToWire((Found)m), b => ClientCodec.FromWire(Wire.Found.Parser.ParseFrom(b))),
        (typeof(NotFound), m => ClientCodec.ToWire((NotFound)m), b => ClientCodec.FromWire(Wire.NotFound.Parser.ParseFrom(b))),
        (typeof(Get), m => ClientCodec.ToWire((Get)m), b => ClientCodec.FromWire(Wire.Get.Parser.ParseFrom(b))),
    ];

    /// <summary>Unknown fields of every wire type, including nested groups.</summary>
    private static readonly byte[] UnknownFields =
    [
        0xC0, 0x3E, 0x96, 0x01, // 1000, a number
        0xC1, 0x3E, 1, 2, 3, 4, 5, 6, 7, 8,
        0xC2, 0x3E, 2, 9, 9,
        0xC3, 0x3E, 0xCB, 0x3E, 0xCC, 0x3E, 0xC0, 0x3E, 1, 0xC4, 0x3E,
        0xC5, 0x3E, 1, 2, 3, 4,
    ];

    public static TheoryData<int> Places => [.. Enumerable.Range(0, Written.Length)];

    [Theory]
    [MemberData(nameof(Places))]
    public void Messages_should_encode_like_the_generated_types(int place) => Messages(place).Sample(
        message => Assert.Equal(Written[place].Write(message).ToByteArray(), ProtocolCodec.Encode(message)),
        iter: 1_000);

    [Theory]
    [MemberData(nameof(Places))]
    [Trait("Category", "Slow")]
    public void Intact_truncated_corrupt_and_duplicated_messages_should_decode_like_the_generated_types(int place) =>
        Gen.Select(Messages(place), Messages(place), Gen.Int[0, int.MaxValue], Gen.Byte).Sample(
            (message, other, at, damage) =>
            {
                var bytes = ProtocolCodec.Encode(message);
                SameMessage(place, bytes);
                SameMessage(place, [.. bytes, .. ProtocolCodec.Encode(other)]);
                foreach (var variant in Damaged(bytes, at, damage)) SameMessage(place, variant);
            },
            iter: 2_000);

    [Theory]
    [MemberData(nameof(Places))]
    [Trait("Category", "Slow")]
    public void Random_bytes_should_decode_like_the_generated_types(int place) =>
        RandomFields.Sample(bytes => SameMessage(place, bytes), iter: 5_000);

    [Theory]
    [MemberData(nameof(Places))]
    public void Unknown_fields_should_be_skipped(int place) => Messages(place).Sample(message =>
    {
        byte[] bytes = [.. UnknownFields, .. ProtocolCodec.Encode(message), .. UnknownFields];
        Assert.Equal(Structure.Of(message), Structure.Of(ProtocolCodec.Decode(ProtocolCodec.KindOf(message), bytes)));
    });

    [Fact]
    public void Records_should_encode_like_the_generated_types() => RecordHistory.Runs(24).Sample(
        run =>
        {
            foreach (var state in run.Reached) Assert.Equal(GeneratedRecords.Encode(state.Record), RecordCodec.Encode(state.Record));
        },
        iter: 1_000);

    [Fact]
    public void Intact_truncated_corrupt_and_duplicated_records_should_decode_like_the_generated_types() =>
        Gen.Select(RecordHistory.Runs(12), Gen.Int[0, int.MaxValue], Gen.Byte).Sample(
            (run, at, damage) =>
            {
                foreach (var state in run.Reached)
                {
                    var bytes = RecordCodec.Encode(state.Record);
                    SameRecord(bytes);
                    SameRecord([.. bytes, .. bytes]);
                    SameRecord([.. UnknownFields, .. bytes, .. UnknownFields]);
                    Assert.Equal(state.Record, RecordCodec.Decode((byte[])[.. bytes, .. UnknownFields]));
                    foreach (var variant in Damaged(bytes, at, damage)) SameRecord(variant);
                }
            },
            iter: 1_000);

    [Fact]
    public void Random_record_bytes_should_decode_like_the_generated_types() => RandomFields.Sample(SameRecord, iter: 50_000);

    [Fact]
    public void A_record_whose_pasts_would_exhaust_memory_should_be_rejected()
    {
        var dots = Enumerable.Range(1, 1100).Select(replica => new Dot(new VersionActor(new ReplicaId((ulong)replica), 1), 1)).ToArray();
        var sibling = Versions.OneSibling().Siblings[0] with { Past = VersionVector.Empty };
        var encoded = RecordCodec.Encode(new Record(Versions.Vector(dots), dots.Select(dot => sibling with { Dot = dot })));

        var error = Assert.Throws<InvalidDataException>(() => RecordCodec.Decode(encoded));

        Assert.Contains("1100 siblings are too many", error.Message, StringComparison.Ordinal);
    }

    /// <summary>Random bytes, biased toward valid tags with low field numbers.</summary>
    private static Gen<byte[]> RandomFields => Gen.OneOf(
        Gen.Byte.Array[0, 64],
        Gen.OneOf(Gen.Byte[0, 3], Gen.Byte[8, 66], Gen.Byte).Array[0, 64]);

    private static Gen<IProtocolMessage> Messages(int place) =>
        Gen.Int.Select(seed => (IProtocolMessage)RandomMessages.Of(Written[place].Type, new Random(seed)));

    private static IEnumerable<byte[]> Damaged(byte[] bytes, int at, byte damage)
    {
        if (bytes.Length == 0) yield break;
        yield return bytes[..(at % bytes.Length)];
        byte[] damaged = [.. bytes];
        damaged[at % bytes.Length] ^= damage;
        yield return damaged;
    }

    private static void SameMessage(int place, byte[] bytes)
    {
        var kind = ProtocolCodec.KindOf((IProtocolMessage)RandomMessages.Of(Written[place].Type, new Random(1)));
        Assert.Equal(
            Outcome(() => Structure.Of(Written[place].Read(bytes))),
            Outcome(() => Structure.Of(ProtocolCodec.Decode(kind, bytes))));
    }

    private static void SameRecord(byte[] bytes) => Assert.Equal(
        Outcome(() => Structure.Of(GeneratedRecords.Decode(bytes))),
        Outcome(() => Structure.Of(RecordCodec.Decode(bytes))));

    private static string Outcome(Func<string> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is InvalidDataException or InvalidProtocolBufferException or OverflowException or ArgumentException)
        {
            return "refused";
        }
    }
}
