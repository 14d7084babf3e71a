using System.Diagnostics;

namespace AkkaKv.Node;

/// <summary>No keys. A call either needs none, or stops and names the first one that it uses.</summary>
internal sealed class EmptyView(KeyQueues queues) : KeyView(queues)
{
    public override bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key)
    {
        key = default;
        return false;
    }

    protected override KeyState Open(ReadOnlyMemory<byte> key, KeyAccess access) => throw new UnreachableException();

    protected override void Store(KeyState state) => throw new UnreachableException();
}
