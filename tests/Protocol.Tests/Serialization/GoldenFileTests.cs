using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

/// <summary>
/// The disk and wire formats are frozen: each golden file must decode to its sample, and each sample must encode to its file.
/// </summary>
/// <remarks>
/// The files are hex, 32 bytes per line. A run with <c>AKKAKV_WRITE_GOLDEN=1</c> creates missing files and never overwrites existing ones.
/// Commit a new file together with its sample.
/// </remarks>
public class GoldenFileTests(StrictSystem strict) : IClassFixture<StrictSystem>
{
    private const int BytesPerLine = 32;

    private static readonly ContextSeal Seal = new(Samples.Ring.ContextKey.AsSpan(), [.. Samples.Ring.Members.Select(member => member.ReplicaId)]);

    public static TheoryData<string> Messages => [.. Samples.Messages.Keys];

    public static TheoryData<string> ControlMessages => [.. Samples.ControlMessages.Keys];

    public static TheoryData<string> Records => [.. Samples.Records.Keys];

    [Theory]
    [MemberData(nameof(Messages))]
    public void Messages_are_unchanged(string name)
    {
        var message = Samples.Messages[name];
        Check(name, ProtocolCodec.Encode(message), bytes =>
            Assert.Equal(Structure.Of(message), Structure.Of(ProtocolCodec.Decode(ProtocolCodec.KindOf(message), bytes))));
    }

    [Theory]
    [MemberData(nameof(ControlMessages))]
    public void Control_messages_are_unchanged(string name)
    {
        var message = Samples.ControlMessages[name];
        var serializer = strict.Serialization.FindSerializerFor(message);
        Check(name, serializer.ToBinary(message), bytes =>
            Assert.Equal(Structure.Of(message), Structure.Of(serializer.FromBinary<IControlMessage>(bytes))));
    }

    [Theory]
    [MemberData(nameof(Records))]
    public void Records_are_unchanged(string name)
    {
        var record = Samples.Records[name];
        Check(name, RecordCodec.Encode(record), bytes => Assert.Equal(record, RecordCodec.Decode(bytes)));
    }

    /// <summary>Hints, trees and digest reads compare hashes that other nodes, and other releases, have computed.</summary>
    [Fact]
    public void Hashes_are_unchanged() => Check(
        "record-hashes-v1",
        [.. Samples.Records.Values.SelectMany(record => new[] { record.Hash("name"u8), record.VersionsHash() }).SelectMany(BitConverter.GetBytes)],
        _ => { });

    [Fact]
    public void An_expired_record_without_its_value_is_unchanged()
    {
        Check("record-shell-v1", RecordCodec.Encode(Samples.Shell), bytes => Assert.Equal(Samples.Shell, RecordCodec.Decode(bytes)));
        Assert.True(Samples.Shell.Siblings[0].Value.IsEmpty);
        Assert.Equal(Versions.OneSibling().Hash("name"u8), Samples.Shell.Hash("name"u8));
    }

    [Fact]
    public void A_ring_with_conflict_rules_is_unchanged() => Check(
        "ring-document-conflicts-v1", RingCodec.Encode(Samples.RingWithConflictRules), bytes =>
            Assert.Equal(Structure.Of(Samples.RingWithConflictRules), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void The_ring_is_unchanged() => Check("ring-document-v1", RingCodec.Encode(Samples.Ring), bytes =>
        Assert.Equal(Structure.Of(Samples.Ring), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void A_recovered_ring_is_unchanged()
    {
        var ring = Samples.RingWithMoves.Needing((NodeFeature)8) with
        {
            RevisionFloor = 1L << 50,
            Partitions = [new Partition([0, 2], 9) { Next = [0, 2, 3], Phase = MovePhase.Pending, Survivors = [0, 2] }],
        };
        Check("ring-document-recovered-v1", RingCodec.Encode(ring), bytes =>
            Assert.Equal(Structure.Of(ring), Structure.Of(RingCodec.Decode(bytes))));
    }

    [Fact]
    public void A_ring_with_moves_is_unchanged() => Check(
        "ring-document-moves-v1", RingCodec.Encode(Samples.RingWithMoves), bytes =>
            Assert.Equal(Structure.Of(Samples.RingWithMoves), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void A_ring_with_a_partition_merge_is_unchanged() => Check(
        "ring-document-fewer-partitions-v1", RingCodec.Encode(Samples.RingToBeJoined), bytes =>
            Assert.Equal(Structure.Of(Samples.RingToBeJoined), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void A_ring_that_needs_features_is_unchanged() => Check(
        "ring-document-features-v1", RingCodec.Encode(Samples.RingWithFeatures), bytes =>
            Assert.Equal(Structure.Of(Samples.RingWithFeatures), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void The_ring_of_several_data_centers_is_unchanged() => Check(
        "ring-document-data-centers-v1", RingCodec.Encode(Samples.RingOfTwo), bytes =>
            Assert.Equal(Structure.Of(Samples.RingOfTwo), Structure.Of(RingCodec.Decode(bytes))));

    [Fact]
    public void The_context_token_is_unchanged() => Check("context-token-v1", Seal.Seal(Samples.Context).ToArray(), bytes =>
    {
        Assert.Equal(ContextVerdict.Genuine, Seal.Open(bytes, Samples.Context.KeyToken, out var context));
        Assert.Equal(Samples.Context, context);
    });

    [Fact]
    public void A_nodes_own_files_are_unchanged()
    {
        Check("node-identity-v1", Samples.Identity.ToByteArray(), bytes => Assert.Equal(Samples.Identity, Wire.NodeIdentity.Parser.ParseFrom(bytes)));
        Check("node-identity-in-store-v1", Samples.IdentityInStore.ToByteArray(), bytes =>
            Assert.Equal(Samples.IdentityInStore, Wire.NodeIdentity.Parser.ParseFrom(bytes)));
        Check("peer-memories-v1", Samples.PeerMemories.ToByteArray(), bytes =>
            Assert.Equal(Samples.PeerMemories, Wire.PeerMemories.Parser.ParseFrom(bytes)));
        Check("lost-ranges-v1", Samples.LostRanges.ToByteArray(), bytes => Assert.Equal(Samples.LostRanges, Wire.LostRanges.Parser.ParseFrom(bytes)));
        Check("retired-directory-v1", Samples.RetiredDirectory.ToByteArray(), bytes =>
            Assert.Equal(Samples.RetiredDirectory, Wire.RetiredDirectory.Parser.ParseFrom(bytes)));
        Check("ring-acceptor-state-v1", Samples.AcceptorState.ToByteArray(), bytes =>
            Assert.Equal(Samples.AcceptorState, Wire.RingAcceptorState.Parser.ParseFrom(bytes)));
        Check("kept-purge-numbers-v1", Samples.KeptPurgeNumbers.ToByteArray(), bytes =>
            Assert.Equal(Samples.KeptPurgeNumbers, Wire.PurgeNumbers.Parser.ParseFrom(bytes)));
        Check("partition-epochs-v1", Samples.Epochs.ToByteArray(), bytes => Assert.Equal(Samples.Epochs, Wire.PartitionEpochs.Parser.ParseFrom(bytes)));
    }

    [Fact]
    public void Every_message_type_has_a_golden_file()
    {
        Assert.Equal(
            RandomMessages.TypesOf(typeof(IProtocolMessage)).Select(type => type.Name),
            Samples.Messages.Values.Select(message => message.GetType().Name).Distinct().Order(StringComparer.Ordinal));
        Assert.Equal(
            RandomMessages.TypesOf(typeof(IControlMessage)).Select(type => type.Name),
            Samples.ControlMessages.Values.Select(message => message.GetType().Name).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Every_golden_file_has_its_sample()
    {
        string[] others =
        [
            "record-hashes-v1", "record-shell-v1", "ring-document-conflicts-v1", "ring-document-v1", "ring-document-data-centers-v1",
            "ring-document-recovered-v1",
            "ring-document-moves-v1", "ring-document-features-v1", "ring-document-fewer-partitions-v1", "context-token-v1",
            "node-identity-v1", "ring-acceptor-state-v1", "node-identity-in-store-v1", "peer-memories-v1", "lost-ranges-v1", "retired-directory-v1", "partition-epochs-v1", "kept-purge-numbers-v1",
            // No supported release sends these messages.
            "change-replay-v1", "load-report-v1",
        ];
        Assert.Equal(
            others.Concat(Samples.Messages.Keys).Concat(Samples.ControlMessages.Keys).Concat(Samples.Records.Keys).Order(StringComparer.Ordinal),
            Directory.EnumerateFiles(Folder()).Select(file => Path.GetFileNameWithoutExtension(file)!).Order(StringComparer.Ordinal));
    }

    private static void Check(string name, byte[] encoded, Action<byte[]> decode)
    {
        var file = Path.Combine(Folder(), name + ".hex");
        if (!File.Exists(file) && Environment.GetEnvironmentVariable("AKKAKV_WRITE_GOLDEN") == "1") File.WriteAllText(file, Hex(encoded));
        Assert.True(File.Exists(file), $"{file} is missing: run with AKKAKV_WRITE_GOLDEN=1 and commit it.");

        var golden = File.ReadAllText(file);
        Assert.Equal(golden, Hex(encoded));
        decode(Convert.FromHexString(golden.ReplaceLineEndings("")));
    }

    private static string Hex(byte[] bytes)
    {
        var text = new StringBuilder();
        foreach (var line in bytes.Chunk(BytesPerLine)) text.Append(Convert.ToHexStringLower(line)).Append('\n');
        return text.ToString();
    }

    private static string Folder([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "testdata"));
}
