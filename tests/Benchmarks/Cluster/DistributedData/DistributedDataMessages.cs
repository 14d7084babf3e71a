using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace AkkaKv.Benchmarks;

/// <summary>A request to an Akka.DistributedData node. DistributedData has no API for clients outside its cluster.</summary>
internal abstract record DataMessage(long Number);

/// <summary>Puts a value.</summary>
/// <param name="Number">The request number, echoed in the response.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Copies">The write consistency: 1 for local, 2 for a majority, 3 for all.</param>
internal sealed record DataPut(long Number, string Key, byte[] Value, byte Copies) : DataMessage(Number);

/// <summary>Reads a key.</summary>
/// <param name="Number">The request number, echoed in the response.</param>
/// <param name="Key">The key.</param>
/// <param name="Copies">The read consistency: 1 for local, 2 for a majority, 3 for all.</param>
internal sealed record DataGet(long Number, string Key, byte Copies) : DataMessage(Number);

/// <summary>The response to a request.</summary>
/// <param name="Number">The request number.</param>
/// <param name="Value">The value that a read returned.</param>
/// <param name="Failure">The kind of failure, or empty on success.</param>
internal sealed record DataAnswer(long Number, byte[] Value, string Failure) : DataMessage(Number);

/// <summary>A minimal binary serializer. With Akka's default JSON serializer, the benchmark would mostly measure serialization.</summary>
internal sealed class DataMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string PutManifest = "p";
    private const string GetManifest = "g";
    private const string AnswerManifest = "a";

    /// <summary>The request number, the consistency and the text length.</summary>
    private const int HeadBytes = sizeof(long) + 2;

    public override int Identifier => 4712;

    public override string Manifest(object o) => o switch
    {
        DataPut => PutManifest,
        DataGet => GetManifest,
        DataAnswer => AnswerManifest,
        _ => throw new ArgumentException($"{o.GetType()} is not a supported message type.", nameof(o)),
    };

    public override byte[] ToBinary(object obj) => obj switch
    {
        DataPut put => Bytes(put.Number, put.Copies, put.Key, put.Value),
        DataGet get => Bytes(get.Number, get.Copies, get.Key, []),
        DataAnswer answer => Bytes(answer.Number, 0, answer.Failure, answer.Value),
        _ => throw new ArgumentException($"{obj.GetType()} is not a supported message type.", nameof(obj)),
    };

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var (number, copies, textBytes) = (BinaryPrimitives.ReadInt64LittleEndian(bytes), bytes[sizeof(long)], bytes[sizeof(long) + 1]);
        var text = Encoding.ASCII.GetString(bytes, HeadBytes, textBytes);
        return manifest switch
        {
            PutManifest => new DataPut(number, text, bytes[(HeadBytes + textBytes)..], copies),
            GetManifest => new DataGet(number, text, copies),
            AnswerManifest => new DataAnswer(number, bytes[(HeadBytes + textBytes)..], text),
            _ => throw new ArgumentException($"Unknown message manifest '{manifest}'.", nameof(manifest)),
        };
    }

    /// <summary>Registers the serializer with an actor system.</summary>
    public static void AddTo(ActorSystem system) =>
        Protocol.SerializerRegistration.Add<DataMessageSerializer>(system, "benchmark-data", typeof(DataMessage));

    private static byte[] Bytes(long number, byte copies, string text, byte[] value)
    {
        var bytes = new byte[HeadBytes + text.Length + value.Length];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        bytes[sizeof(long)] = copies;
        bytes[sizeof(long) + 1] = checked((byte)text.Length);
        Encoding.ASCII.GetBytes(text, bytes.AsSpan(HeadBytes));
        value.CopyTo(bytes.AsSpan(HeadBytes + text.Length));
        return bytes;
    }
}
