using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Freezes the on-disk format of strong key records.</summary>
public sealed class RegisterCodecTests
{
    private static readonly Guid Writer = new("00112233-4455-6677-8899-aabbccddeeff");

    private static readonly Register Written = new()
    {
        Revision = 7,
        IsDeleted = false,
        Value = "john"u8.ToArray(),
        ContentType = "text/plain",
        ExpiresAtUnixMilliseconds = 1_700_000_000_000,
        WrittenBy = new WriteId(Writer, 42),
        ForgottenUpTo = 3,
        Remembered = [new RememberedWrite(Writer, 42, new RegisterResponse(IsMade: true, Revision: 7))],
    };

    [Fact]
    public void Records_should_match_the_golden_files()
    {
        Check("register-v1", new RegisterRecord(new Ballot(5, 0x1122), new Ballot(4, 0x1122), Written));
        Check("register-promise-v1", new RegisterRecord(new Ballot(5, 0x1122), default, new Register()));
    }

    [Fact]
    public void Transaction_state_should_match_the_golden_files()
    {
        var locked = new Intent(new AttemptId(Writer, 3)) { StartedAt = 11, StagedBy = new WriteId(Writer, 43) };
        var put = locked with { Changes = 2, Snapshot = 9, Value = new StoredValue("jane"u8.ToArray(), "text/plain", 1_800_000_000_000) };
        var record = new RegisterRecord(new Ballot(5, 0x1122), new Ballot(4, 0x1122), Written);
        Check("register-intent-v1", record with { Register = Written with { Intent = put } });
        Check("register-image-v1", record with { Register = new Register { Revision = 8, Intent = locked, Image = new BeforeImage(9, Written) } });
    }

    [Fact]
    public void Nested_before_image_should_be_rejected()
    {
        var nested = Written with { Image = new BeforeImage(2, Written with { Image = new BeforeImage(1, Written) }) };

        Assert.Throws<InvalidDataException>(() => RegisterCodec.Decode(RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 1), nested))));
    }

    [Fact]
    public void Remembered_writes_in_an_unusual_layout_should_take_linear_memory()
    {
        const int Count = 5000;
        var state = new Protocol.Wire.Register { Remembered = { Enumerable.Repeat(new Protocol.Wire.RememberedWrite(), Count) } };
        byte[] bytes =
        [
            .. RecordCodec.Encode(RegisterCodec.OrdinaryOf(new RegisterRecord(default, default, new Register()))),
            .. Google.Protobuf.MessageExtensions.ToByteArray(new Protocol.Wire.Record { Register = state }),
        ];

        var before = GC.GetAllocatedBytesForCurrentThread();
        var record = RegisterCodec.Decode(bytes);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1000 * Count);
        Assert.Equal(Count, record.Register.Remembered.Count);
    }

    [Fact]
    public void Accepted_ballot_without_a_round_should_be_rejected()
    {
        var valid = new RegisterRecord(new Ballot(5, 0x1122), new Ballot(4, 0x1122), Written);
        var wire = Protocol.Wire.Record.Parser.ParseFrom(RegisterCodec.Encode(valid));
        wire.Register.Accepted.Round = 0;

        Assert.Throws<InvalidDataException>(() => RegisterCodec.Decode(Google.Protobuf.MessageExtensions.ToByteArray(wire)));
    }

    private static void Check(string name, RegisterRecord record, [CallerFilePath] string here = "")
    {
        var file = Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "testdata", name + ".hex");
        var bytes = RegisterCodec.Encode(record);
        if (!File.Exists(file) && Environment.GetEnvironmentVariable("AKKAKV_WRITE_GOLDEN") == "1") File.WriteAllText(file, Convert.ToHexStringLower(bytes) + "\n");
        var golden = Convert.FromHexString(File.ReadAllText(file).Trim());
        Assert.Equal(golden, bytes);
        var back = RegisterCodec.Decode(golden);
        Assert.Equal(golden, RegisterCodec.Encode(back));
        Assert.Equal((record.Promised, record.Accepted, record.Register.Revision), (back.Promised, back.Accepted, back.Register.Revision));
        Assert.Equal(record.Register.Value.ToArray(), back.Register.Value.ToArray());
        Assert.Equal(record.Register.Remembered, back.Register.Remembered.AsEnumerable());
    }
}
