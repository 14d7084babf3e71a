using System.Buffers.Binary;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>Context tokens. The input is a token without its signature, and the target signs it.</summary>
internal sealed class ContextTarget : FuzzTarget
{
    private const int SignatureBytes = 8;

    private static readonly byte[] Secret = [.. "the context key of a fuzzed ring"u8];

    private readonly ContextSeal _seal = new(Secret, [new ReplicaId(30), new ReplicaId(10), new ReplicaId(20)]);

    public override IEnumerable<byte[]> Seeds() => GoldenFiles.Hex("context-token").Select(token => token[..^SignatureBytes]);

    public override bool Run(byte[] input)
    {
        byte[] token = [.. input, .. HMACSHA256.HashData(Secret, input).AsSpan(0, SignatureBytes)];
        var key = new Token(input.Length > sizeof(ulong) ? BinaryPrimitives.ReadUInt64LittleEndian(input.AsSpan(1)) : 0);
        if (_seal.Open(token, key, out var context) != ContextVerdict.Genuine) return false;

        Assert.Equal(ContextVerdict.Genuine, _seal.Open(_seal.Seal(context), key, out var copy));
        Assert.Equal(context, copy);
        Assert.Equal(ContextVerdict.OtherKey, _seal.Open(token, new Token(~key.Value), out _));
        token[^1] ^= 1;
        Assert.Equal(ContextVerdict.Forged, _seal.Open(token, key, out _));
        return true;
    }
}
