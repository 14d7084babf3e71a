using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Keys that were read at one instant, for calls that only read the keys that they declare. It needs no commit.</summary>
/// <param name="queues">The node's queues.</param>
/// <param name="keys">The keys of all calls, in order and with repetitions.</param>
/// <param name="read">The response for those keys.</param>
internal sealed class SnapshotView(KeyQueues queues, List<ReadOnlyMemory<byte>> keys, KeysRead read) : KeyView(queues)
{
    /// <summary>The positions of the running call's keys.</summary>
    private int _start, _end;

    /// <summary>The position of the key that was found last.</summary>
    private int _position;

    /// <summary>Selects the keys of the next call. Returns false if one of them is unsettled or needs pages.</summary>
    public bool TrySelect(int start, int end)
    {
        _start = start;
        _end = end;
        _position = start;
        for (var position = start; position < end; position++)
        {
            if (read.Registers[position] is not { } register || CollectionTypes.IsReserved(register.ContentType)) return false;
        }

        return true;
    }

    /// <summary>Commands use their keys in the declared order, so the search begins at the last one that was found.</summary>
    public override bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key)
    {
        for (var tried = 0; tried < _end - _start; tried++)
        {
            key = keys[_position];
            if (IsNamed(key.Span, prefix, name)) return true;
            _position = _position + 1 < _end ? _position + 1 : _start;
        }

        throw new InvalidOperationException("A command has read a key that it did not declare.");
    }

    protected override KeyState Open(ReadOnlyMemory<byte> key, KeyAccess access)
    {
        Invariant.Assert(access == KeyAccess.Read && key.Equals(keys[_position]));
        var value = KeySnapshot.Of(RegisterIntents.ValueOf(read.Registers[_position]!, read.Now));
        return value.ToState(read.Now, Queues.Cluster.ValueBytesLimit);
    }

    protected override void Store(KeyState state) => Invariant.Assert(!state.IsChanged);
}
