using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The items of a <see cref="LaneFrame"/>. They stay in their wire format between an outbox and the peer's inbox.</summary>
internal readonly record struct FrameItems
{
    private readonly ImmutableArray<LaneItem> _decoded;
    private readonly ReadOnlyMemory<byte> _encoded;
    private readonly Form _form;

    public FrameItems(ImmutableArray<LaneItem> items) => _decoded = items;

    private FrameItems(Form form, ReadOnlyMemory<byte> encoded) => (_form, _encoded) = (form, encoded);

    private enum Form : byte
    {
        Decoded,

        /// <summary>A whole frame, which has been validated and contains no chunk.</summary>
        Received,

        /// <summary>Only the item fields of a frame.</summary>
        Packed,

        /// <summary>Like <see cref="Packed"/>, but in a buffer that the outbox reuses for its next frame.</summary>
        Borrowed,
    }

    public bool IsBorrowed => _form == Form.Borrowed;

    /// <summary>True if any item is a chunk of a large message.</summary>
    public bool HasChunks
    {
        get
        {
            if (_form == Form.Received) return false;
            foreach (var item in this)
            {
                if (item.TotalBytes != 0) return true;
            }

            return false;
        }
    }

    /// <summary>The items of a valid frame without chunks.</summary>
    public static FrameItems OfReceived(ReadOnlyMemory<byte> frame) => new(Form.Received, frame);

    /// <summary>The encoded item fields in an outbox's buffer.</summary>
    public static FrameItems OfBorrowed(ReadOnlyMemory<byte> fields) => new(Form.Borrowed, fields);

    /// <summary>Copies the items if they are borrowed.</summary>
    public FrameItems ToOwned() => IsBorrowed ? new FrameItems(Form.Packed, _encoded.ToArray()) : this;

    /// <summary>Gets the encoded item fields, if an outbox has packed them.</summary>
    public bool TryGetPacked(out ReadOnlySpan<byte> fields)
    {
        fields = _encoded.Span;
        return _form is Form.Packed or Form.Borrowed;
    }

    public ImmutableArray<LaneItem> ToImmutableArray()
    {
        if (_form == Form.Decoded) return _decoded;
        var items = ImmutableArray.CreateBuilder<LaneItem>();
        foreach (var item in ToOwned()) items.Add(item);
        return items.DrainToImmutable();
    }

    public Enumerator GetEnumerator() => new(_decoded.AsSpan(), _encoded);

    public ref struct Enumerator(ReadOnlySpan<LaneItem> decoded, ReadOnlyMemory<byte> encoded)
    {
        private ReadOnlySpan<LaneItem> _decoded = decoded;
        private WireReader _reader = new(encoded);
        private LaneItem _current;

        public readonly LaneItem Current => _current;

        public bool MoveNext()
        {
            if (_decoded.IsEmpty) return LaneWire.TryReadNextItem(ref _reader, out _current);
            _current = _decoded[0];
            _decoded = _decoded[1..];
            return true;
        }
    }
}
