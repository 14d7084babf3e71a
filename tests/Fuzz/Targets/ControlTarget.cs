using System.Runtime.Serialization;
using AkkaKv.Protocol;
using AkkaKv.Protocol.Tests;

namespace AkkaKv.Fuzz;

/// <summary>The control messages that nodes exchange through Akka.Remote.</summary>
internal sealed class ControlTarget : FuzzTarget
{
    private readonly ControlSerializer _serializer = new(system: null!);

    public override IEnumerable<byte[]> Seeds() => GoldenFiles.Hex().Where(file => TryDecode(file, out _));

    public override bool Run(byte[] input)
    {
        if (!TryDecode(input, out var message)) return false;
        Assert.True(TryDecode(_serializer.ToBinary(message!), out var copy));
        Assert.Equal(Structure.Of(message), Structure.Of(copy));
        return true;
    }

    private bool TryDecode(byte[] bytes, out object? message) =>
        TryParse<object, SerializationException>(() => _serializer.FromBinary(bytes, typeof(IControlMessage)), out message);
}
