using AkkaKv.Node;

namespace AkkaKv.Fuzz;

/// <summary>The records of strong keys. The fast path for keys that have always been strong must agree with the general one.</summary>
internal sealed class RegisterTarget : FuzzTarget
{
    /// <summary>Field 15, which a record does not have. The fast path declines a record that contains it.</summary>
    private static ReadOnlySpan<byte> UnknownField => [0x78, 0];

    public override long FixedAllocationBytes => RecordTarget.PastBytes;

    public override IEnumerable<byte[]> Seeds() => RecordTarget.GoldenRecords;

    public override bool Run(byte[] input)
    {
        RegisterCodec.IsRegister(input);
        var hasBallots = TryParse(() => RegisterCodec.BallotsOf(input), out _);
        if (!TryParse(() => RegisterCodec.Decode(input), out var record)) return false;

        Assert.True(hasBallots);
        Assert.Equal(record.Register.Remembered.Count, record.Register.Remembered.ToList().Count);
        var encoded = RegisterCodec.Encode(record);
        AssertSameBytes(encoded, RegisterCodec.Encode(RegisterCodec.Decode((byte[])[.. input, .. UnknownField])));
        var copy = RegisterCodec.Decode(encoded);
        Assert.Equal((record.Promised, record.Accepted), (copy.Promised, copy.Accepted));
        Assert.Equal((record.Promised, record.Accepted), RegisterCodec.BallotsOf(encoded));
        return true;
    }
}
