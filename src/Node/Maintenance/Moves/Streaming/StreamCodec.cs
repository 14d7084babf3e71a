using System.Buffers.Binary;
using System.Collections.Immutable;
using AkkaKv.Protocol;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Encodes and decodes the frame bodies of a row stream. Invalid input throws <see cref="InvalidDataException"/>.</summary>
internal static class StreamCodec
{
    /// <summary>The end flag, the purge number and the three parts of the register floor.</summary>
    private const int RowsHeaderBytes = 1 + (4 * sizeof(ulong));

    /// <summary>The lengths of a row's key and record.</summary>
    private const int RowHeaderBytes = 2 * sizeof(int);

    public static void Write(StreamChannel channel, RowStreamRequest request)
    {
        var wire = ToWire(request);
        wire.WriteTo(channel.Prepare(FrameKind.Request, wire.CalculateSize()));
    }

    public static void Write(StreamChannel channel, RestoreLoad load)
    {
        var wire = ToWire(load.Rows);
        wire.KeepsValues = load.KeepsValues;
        var body = channel.Prepare(FrameKind.Load, sizeof(uint) + wire.CalculateSize());
        BinaryPrimitives.WriteUInt32LittleEndian(body, load.RestoreId);
        wire.WriteTo(body[sizeof(uint)..]);
    }

    public static void Write(StreamChannel channel, ReplicaRefusal refusal) =>
        ProtocolCodec.EncodeInto(channel.Prepare(FrameKind.Refusal, ProtocolCodec.LengthOf(refusal)), refusal);

    public static void Write(StreamChannel channel, ReplicaRows frame)
    {
        var body = channel.Prepare(FrameKind.Rows, RowsHeaderBytes + (frame.Rows.Length * RowHeaderBytes) + (int)BytesOf(frame));
        body[0] = frame.IsEnd ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(body[1..], frame.PurgeNumber);
        BinaryPrimitives.WriteUInt64LittleEndian(body[9..], frame.Floor.Round);
        BinaryPrimitives.WriteUInt64LittleEndian(body[17..], frame.Floor.Stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(body[25..], frame.Floor.Revision);
        body = body[RowsHeaderBytes..];
        foreach (var (rowKey, record) in frame.Rows)
        {
            BinaryPrimitives.WriteInt32LittleEndian(body, rowKey.Length);
            BinaryPrimitives.WriteInt32LittleEndian(body[sizeof(int)..], record.Length);
            rowKey.Span.CopyTo(body[RowHeaderBytes..]);
            record.Span.CopyTo(body[(RowHeaderBytes + rowKey.Length)..]);
            body = body[(RowHeaderBytes + rowKey.Length + record.Length)..];
        }
    }

    /// <summary>The size of a frame's row keys and records.</summary>
    public static long BytesOf(ReplicaRows frame)
    {
        var bytes = 0L;
        foreach (var row in frame.Rows) bytes += row.RowKey.Length + row.Record.Length;
        return bytes;
    }

    public static RowStreamRequest ReadRequest(ReadOnlyMemory<byte> body) => ReadRequest(body, out _);

    private static RowStreamRequest ReadRequest(ReadOnlyMemory<byte> body, out Wire.RowStreamRequest wire)
    {
        try
        {
            wire = Wire.RowStreamRequest.Parser.ParseFrom(body.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"the request cannot be decoded: {e.Message}", e);
        }

        if (wire.Range is not { LeafBits: <= LeafShape.SliceBits } range
            || range.From >= range.Until || range.Until > 1u << (int)range.LeafBits)
        {
            throw new InvalidDataException("the request does not specify a valid partition");
        }

        if (!Enum.IsDefined((RowFilter)wire.Filter)) throw new InvalidDataException($"the row filter {wire.Filter} is not supported");
        return new RowStreamRequest(new RepairRange(range.From, range.Until, range.LeafBits))
        {
            From = wire.From.Memory,
            Until = wire.Until.Memory,
            After = wire.After.Memory,
            Filter = (RowFilter)wire.Filter,
            Tokens = ReadRanges(wire.TokenRanges),
            NewestRuns = wire.HasNewestRuns ? (int)Math.Min(wire.NewestRuns, int.MaxValue) : null,
            WantsLastChanges = wire.LastChanges,
            AcceptsUnverified = wire.AcceptsUnverified,
            WantsOnlyBallots = wire.OnlyBallots && (RowFilter)wire.Filter == RowFilter.Registers,
            Work = Enum.IsDefined((WorkClass)wire.WorkClass) ? (WorkClass)wire.WorkClass : WorkClass.Move,
            FenceEpoch = wire.HasFenceEpoch ? (long)wire.FenceEpoch : null,
            PurgeNumber = wire.PurgeNumber,
            FrameBytes = (int)Math.Clamp(wire.FrameBytes, 1, RowStreamRequest.MaximumFrameBytes),
        };
    }

    private static ImmutableArray<TokenRange> ReadRanges(RepeatedField<ulong> bounds)
    {
        if (bounds.Count % 2 != 0 || bounds.Count > 2 * RowStreamRequest.MaximumRanges)
            throw new InvalidDataException($"the request has {bounds.Count} range bounds");
        ImmutableArray<TokenRange> ranges = [.. bounds.Chunk(2).Select(pair => new TokenRange(new Token(pair[0]), new Token(pair[1])))];
        return ranges.Where((range, index) => range.First > range.Last || (index > 0 && range.First <= ranges[index - 1].Last)).Any()
            ? throw new InvalidDataException("the token ranges overlap or are out of order")
            : ranges;
    }

    public static RestoreLoad ReadLoad(ReadOnlyMemory<byte> body)
    {
        var restoreId = BinaryPrimitives.ReadUInt32LittleEndian(Take(ref body, sizeof(uint)).Span);
        var rows = ReadRequest(body, out var wire);
        return restoreId != 0 && rows is { FenceEpoch: not null, From.Length: RowKey.TokenBytes, Until.Length: >= RowKey.TokenBytes }
            ? new RestoreLoad(restoreId, rows) { KeepsValues = wire.KeepsValues }
            : throw new InvalidDataException("the load does not specify a restore, a ring and a range of rows");
    }

    public static ReplicaRefusal ReadRefusal(ReadOnlyMemory<byte> body) =>
        (ReplicaRefusal)ProtocolCodec.Decode(MessageKind.ReplicaRefusal, body);

    /// <summary>Decodes rows without copying them.</summary>
    public static ReplicaRows ReadRows(ReadOnlyMemory<byte> body)
    {
        var header = Take(ref body, RowsHeaderBytes).Span;
        var rows = ImmutableArray.CreateBuilder<ReplicaRow>();
        while (!body.IsEmpty)
        {
            var lengths = Take(ref body, RowHeaderBytes).Span;
            var rowKey = Take(ref body, BinaryPrimitives.ReadInt32LittleEndian(lengths));
            rows.Add(new ReplicaRow(rowKey, Take(ref body, BinaryPrimitives.ReadInt32LittleEndian(lengths[sizeof(int)..]))));
        }

        return new ReplicaRows(rows.DrainToImmutable(), IsEnd: header[0] != 0)
        {
            PurgeNumber = BinaryPrimitives.ReadUInt64LittleEndian(header[1..]),
            Floor = new RegisterFloor(
                BinaryPrimitives.ReadUInt64LittleEndian(header[9..]),
                BinaryPrimitives.ReadUInt64LittleEndian(header[17..]),
                BinaryPrimitives.ReadUInt64LittleEndian(header[25..])),
        };
    }

    private static Wire.RowStreamRequest ToWire(RowStreamRequest request)
    {
        var partition = request.Partition;
        var wire = new Wire.RowStreamRequest
        {
            Range = new Wire.LeafRange { From = partition.FromLeaf, Until = partition.UntilLeaf, LeafBits = partition.LeafBits },
            From = ByteString.CopyFrom(request.From.Span),
            Until = ByteString.CopyFrom(request.Until.Span),
            After = ByteString.CopyFrom(request.After.Span),
            Filter = (uint)request.Filter,
            WorkClass = (uint)request.Work,
            PurgeNumber = request.PurgeNumber,
            FrameBytes = (uint)request.FrameBytes,
            LastChanges = request.WantsLastChanges,
            OnlyBallots = request.WantsOnlyBallots,
            AcceptsUnverified = request.AcceptsUnverified,
        };
        foreach (var (first, last) in request.Tokens) wire.TokenRanges.Add([first.Value, last.Value]);
        if (request.NewestRuns is { } runs) wire.NewestRuns = (uint)runs;
        if (request.FenceEpoch is { } epoch) wire.FenceEpoch = (ulong)epoch;
        return wire;
    }

    private static ReadOnlyMemory<byte> Take(ref ReadOnlyMemory<byte> rest, int length)
    {
        if (length < 0 || length > rest.Length) throw new InvalidDataException("a row extends beyond the end of the frame");
        var taken = rest[..length];
        rest = rest[length..];
        return taken;
    }
}
