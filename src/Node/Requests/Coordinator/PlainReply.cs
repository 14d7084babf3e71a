using System.Buffers;
using System.Buffers.Text;
using System.Text;
using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// The response to a get, put or delete whose result is a <see cref="PlainRecord"/>. It goes from the record's bytes to the client's send
/// buffer, and computes the context, ETag and version text only then, and only if the client uses them.
/// </summary>
internal sealed record PlainReply : DeferredReply
{
    private const int ETagBytes = 16;

    /// <summary>More than the tags, lengths and times of a response, its ETag, and the fixed part of its context.</summary>
    private const int FixedBytes = 96;

    /// <summary>More than a vector entry takes in a context, or in a version text apart from the name.</summary>
    private const int EntryBytes = 36;

    private readonly Ring _ring;
    private readonly ReadOnlyMemory<byte> _record;
    private readonly Token _token;
    private readonly ulong _purgeNumber;
    private readonly long _unixMilliseconds;
    private readonly ushort _kind;
    private readonly byte _entries;
    private readonly bool _omitsMetadata;

    private PlainReply(
        MessageKind kind, Ring ring, ClientRequest request, Token token, ReadOnlyMemory<byte> record, int entries, ulong purgeNumber,
        long unixMilliseconds)
    {
        (_kind, _ring, _token, _record, _entries) = ((ushort)kind, ring, token, record, (byte)entries);
        (_purgeNumber, _unixMilliseconds, _omitsMetadata) = (purgeNumber, unixMilliseconds, request.OmitsMetadata);
    }

    /// <inheritdoc/>
    public override MessageKind Kind => (MessageKind)_kind;

    /// <summary>The size of the value that a read returns.</summary>
    public int ValueBytes { get; private init; }

    /// <inheritdoc/>
    public override int MaximumBytes =>
        (Kind == MessageKind.Found ? _record.Length : 0) + FixedBytes + (_entries * EntryBytes) + (2 * MaximumVersionBytes);

    private int MaximumVersionBytes => _entries * (EntryBytes + _ring.LongestNameBytes);

    /// <summary>The response to a get; null unless the record is plain and has a live value that this node can present.</summary>
    public static PlainReply? ToRead(
        Ring ring, Get request, Token token, ReadOnlyMemory<byte> record, ulong purgeNumber, ClockMonitor clocks, DateTimeOffset now)
    {
        var entries = default(PlainRecord.EntryBuffer);
        if (!TryRead(ring, request, record, entries, out var plain) || plain.IsTombstone || MergeableTypes.IsState(plain)) return null;
        var time = plain.ExpiresAtUnixMilliseconds is null ? 0 : now.ToUnixTimeMilliseconds();
        if (plain.ExpiresAtUnixMilliseconds is { } end && (time >= end || !clocks.CanCheckExpiry)) return null;
        return new PlainReply(MessageKind.Found, ring, request, token, record, plain.Entries.Length, purgeNumber, time)
        {
            ValueBytes = plain.Value.Length,
        };
    }

    /// <summary>The response to a put or delete that replaced at most one version; null unless the record is plain.</summary>
    public static PlainReply? ToWrite(Ring ring, WriteRequest request, Token token, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        var entries = default(PlainRecord.EntryBuffer);
        if (request is MergeableUpdate || !TryRead(ring, request, record, entries, out var plain)) return null;
        var kind = request is Put ? MessageKind.Written : MessageKind.Deleted;
        return new PlainReply(kind, ring, request, token, record, plain.Entries.Length, purgeNumber, 0);
    }

    /// <inheritdoc/>
    public override ClientReply Expand()
    {
        var buffer = new byte[MaximumBytes];
        return (ClientReply)ProtocolCodec.Decode(Kind, buffer.AsMemory(0, WriteTo(buffer)));
    }

    /// <inheritdoc/>
    public override int WriteTo(Span<byte> buffer)
    {
        var entries = default(PlainRecord.EntryBuffer);
        var isPlain = PlainRecord.TryRead(_record.Span, entries, out var record);
        Invariant.Assert(isPlain);
        var version = MaximumVersionBytes <= 512 ? stackalloc byte[MaximumVersionBytes] : new byte[MaximumVersionBytes];
        version = version[..(_omitsMetadata ? 0 : WriteVersion(record.Entries, version))];

        var writer = new WireWriter(buffer);
        if (Kind == MessageKind.Found)
        {
            var size = default(WireWriter);
            WriteValue(ref size, record, version);
            writer.Begin(Wire.Found.VersionsFieldNumber, size.Length);
            WriteValue(ref writer, record, version);
        }

        if (!_omitsMetadata) WriteMetadata(ref writer, record, version);
        return writer.Length;
    }

    private static bool TryRead(
        Ring ring, ClientRequest request, ReadOnlyMemory<byte> record, Span<VectorEntry> entries, out PlainRecord plain) =>
        PlainRecord.TryRead(record.Span, entries, out plain) && !request.WantsReplicas && ring.ContextCodec.Knows(plain.Entries);

    /// <summary>Writes the vector as text, and returns its length.</summary>
    private int WriteVersion(ReadOnlySpan<VectorEntry> entries, Span<byte> text)
    {
        if (entries is not [var only]) return Encoding.UTF8.GetBytes(Presenter.Print(_ring, entries), text);
        text[0] = (byte)'[';
        var length = 1 + Encoding.UTF8.GetBytes(_ring.NameOf(only.Actor.Replica), text[1..]);
        if (only.Actor.Epoch != 1) length += WriteNumber((byte)'.', only.Actor.Epoch, text[length..]);
        length += WriteNumber((byte)',', only.Counter, text[length..]);
        text[length] = (byte)']';
        return length + 1;

        static int WriteNumber(byte separator, ulong number, Span<byte> text)
        {
            text[0] = separator;
            Utf8Formatter.TryFormat(number, text[1..], out var digits);
            return 1 + digits;
        }
    }

    private void WriteValue(ref WireWriter writer, scoped PlainRecord record, scoped ReadOnlySpan<byte> version)
    {
        writer.Bytes(Wire.VersionedValue.ValueFieldNumber, record.Value);
        writer.Bytes(Wire.VersionedValue.ContentTypeFieldNumber, record.ContentType);
        writer.Bytes(Wire.VersionedValue.VersionFieldNumber, version);
        if (record.ExpiresAtUnixMilliseconds is { } end)
        {
            writer.PresentNumber(Wire.VersionedValue.ExpiresAtFieldNumber, (ulong)end);
            writer.PresentNumber(Wire.VersionedValue.TimeToLiveMillisecondsFieldNumber, (ulong)(end - _unixMilliseconds));
        }

        writer.Fixed64(Wire.VersionedValue.WrittenAtFieldNumber, record.Timestamp.Value);
    }

    private void WriteMetadata(ref WireWriter writer, scoped PlainRecord record, scoped ReadOnlySpan<byte> version)
    {
        Span<byte> context = stackalloc byte[ContextSeal.BufferBytesFor(_entries)];
        context = context[.._ring.ContextCodec.Seal(record.Entries, _token, _purgeNumber, context)];
        Span<byte> etag = stackalloc byte[ETagBytes];
        Utf8Formatter.TryFormat(record.VersionsHash(), etag, out _, new StandardFormat('x', ETagBytes));

        var isRead = Kind == MessageKind.Found;
        writer.Bytes(isRead ? Wire.Found.ContextFieldNumber : Wire.WriteDone.ContextFieldNumber, context);
        writer.Bytes(isRead ? Wire.Found.EtagFieldNumber : Wire.WriteDone.EtagFieldNumber, etag);
        writer.Bytes(isRead ? Wire.Found.VersionFieldNumber : Wire.WriteDone.VersionFieldNumber, version);
    }
}
