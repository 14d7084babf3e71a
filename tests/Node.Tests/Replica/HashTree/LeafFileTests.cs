using System.Globalization;
using System.Runtime.CompilerServices;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Freezes the on-disk formats of the leaf file and of a batch's note.</summary>
public sealed class LeafFileTests
{
    private const string Directory = "/store";
    private const string FilePath = $"{Directory}/{LeafFile.Name}";

    [Fact]
    public void File_should_match_the_golden_file()
    {
        var files = Disk();
        LeafFile.Write(files, Directory, Image());
        Check("leaves-v1", files.Peek(FilePath));

        var read = LeafFile.Read(files, Directory, Image().Shape)!;
        Assert.Equal((Image().Sequence, Image().NextCheck), (read.Sequence, read.NextCheck));
        Assert.Equal(Image().Doubtful, read.Doubtful);
        Assert.Equal(Image().Leaves, read.Leaves);
    }

    [Fact]
    public void Note_with_short_slices_should_be_read()
    {
        var deltas = new LeafDeltas();
        deltas.Add(RowKey.Of("name"u8), 0, Version(1).Hash("name"u8));
        deltas.Add(RowKey.Of("name"u8), Version(1).Hash("name"u8), Version(1).Hash("name"u8));
        deltas.Add(RowKey.Of("other"u8), Version(1).Hash("other"u8), Version(2).Hash("other"u8));
        var note = ShortLeafNotes.From(deltas.Note);
        Check("leaf-note-v1", note);

        var read = new List<LeafDelta>();
        Assert.True(LeafDeltas.TryRead(note, read));
        Assert.Equal(
            [
                new(Prefix("name"u8, 20), Version(1).Hash("name"u8), SelectsSubleaf: false),
                new LeafDelta(Prefix("other"u8, 20), Version(1).Hash("other"u8) ^ Version(2).Hash("other"u8), SelectsSubleaf: false),
            ],
            read);
        Assert.False(LeafDeltas.TryRead(note.AsSpan(..^1), read));
        Assert.False(LeafDeltas.TryRead([2], read));
        Assert.Empty(read);
    }

    [Fact]
    public void Note_with_long_slices_should_match_the_golden_file()
    {
        var deltas = new LeafDeltas();
        deltas.Add(RowKey.Of("name"u8), 0, 5);
        deltas.Add(RowKey.Of("other"u8), 1, 2);
        Check("leaf-note-v3", deltas.Note.ToArray());

        var read = new List<LeafDelta>();
        Assert.True(LeafDeltas.TryRead(deltas.Note.Span, read));
        Assert.Equal([new LeafDelta(Prefix("name"u8, 32), 5), new LeafDelta(Prefix("other"u8, 32), 3)], read);
        Assert.False(LeafDeltas.TryRead(deltas.Note.Span[..^1], read));
    }

    [Fact]
    public void File_with_subleaves_should_match_the_golden_file()
    {
        var files = Disk();
        var bits = new byte[16];
        (bits[2], bits[15]) = (1, 2);
        var leaves = new ulong[16];
        (leaves[2], leaves[15]) = (3, 60);
        var subleaves = new SubleafImage(bits, [1, 2, 4, 8, 16, 32]);
        LeafFile.Write(files, Directory, new LeafImage(new LeafShape(4), 42, 0, [false], leaves) { Subleaves = subleaves });
        Check("leaves-v2", files.Peek(FilePath));

        var read = LeafFile.Read(files, Directory, new LeafShape(4))!;
        Assert.Equal(leaves, read.Leaves);
        Assert.Equal(bits, read.Subleaves!.Bits);
        Assert.Equal(subleaves.Hashes, read.Subleaves.Hashes);
    }

    [Fact]
    public void Every_bit_flip_and_truncation_should_be_detected()
    {
        var files = Disk();
        LeafFile.Write(files, Directory, Image() with { Leaves = new ulong[16], Shape = new LeafShape(4), Doubtful = [false], NextCheck = 0 });
        var whole = files.Peek(FilePath);
        for (var bit = 0; bit < whole.Length * 8; bit++)
        {
            var damaged = whole.ToArray();
            damaged[bit / 8] ^= (byte)(1 << bit % 8);
            files.Overwrite(FilePath, damaged);
            Assert.Null(LeafFile.Read(files, Directory, new LeafShape(4)));
        }

        for (var length = 0; length < whole.Length; length++)
        {
            files.Overwrite(FilePath, whole.AsSpan(0, length));
            Assert.Null(LeafFile.Read(files, Directory, new LeafShape(4)));
        }
    }

    [Fact]
    public void File_with_a_different_shape_should_be_ignored()
    {
        var files = Disk();
        LeafFile.Write(files, Directory, Image());
        Assert.Null(LeafFile.Read(files, Directory, new LeafShape(8)));
        Assert.Null(LeafFile.Read(files, "/elsewhere", Image().Shape));
    }

    private static Token Prefix(ReadOnlySpan<byte> key, int bits) => new(Token.Of(key).Value & ~(ulong.MaxValue >> bits));

    private static FaultInjectionFileSystem Disk()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory(Directory);
        return files;
    }

    private static LeafImage Image()
    {
        var leaves = new ulong[1024];
        leaves[0] = 1;
        leaves[600] = 0x0123_4567_89AB_CDEF;
        leaves[1023] = ulong.MaxValue;
        return new LeafImage(new LeafShape(10), 42, 3, [false, true, false, false], leaves);
    }

    private static Record Version(ulong counter) => Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(new ReplicaId(1), 1), counter),
        WriteId = new WriteId(Guid.Empty, counter),
        Timestamp = new HybridTimestamp(counter),
    });

    private static void Check(string name, byte[] bytes, [CallerFilePath] string source = "")
    {
        var path = Path.Combine(Path.GetDirectoryName(source)!, "..", "..", "testdata", name + ".hex");
        var lines = Convert.ToHexString(bytes).ToLower(CultureInfo.InvariantCulture).Chunk(128).Select(line => new string(line));
        if (!File.Exists(path) && Environment.GetEnvironmentVariable("AKKAKV_WRITE_GOLDEN") == "1") File.WriteAllLines(path, lines);
        Assert.True(File.Exists(path), $"{path} is missing: run with AKKAKV_WRITE_GOLDEN=1 and commit it.");

        Assert.Equal(File.ReadAllLines(path), lines);
    }
}
