namespace AkkaKv.Protocol;

/// <summary>
/// Reads and writes encoded frames and acknowledgments, without the generated types. Writing copies the bodies of the items into the frame
/// once; reading returns slices of the frame.
/// </summary>
internal static class LaneWire
{
    public static void Write(ref WireWriter writer, LaneFrame frame)
    {
        writer.Fixed64(Wire.LaneFrame.SessionFieldNumber, frame.Session);
        writer.Number(Wire.LaneFrame.SequenceFieldNumber, frame.Sequence);
        if (frame.Contents.TryGetPacked(out var fields))
        {
            writer.Raw(fields);
        }
        else
        {
            foreach (var item in frame.Contents) WriteItemField(ref writer, item);
        }

        writer.Number(Wire.LaneFrame.RingEpochFieldNumber, (ulong)frame.RingEpoch);
        writer.Fixed64(Wire.LaneFrame.ClockFieldNumber, frame.Clock.Value);
        writer.Fixed64(Wire.LaneFrame.PhysicalMillisecondsFieldNumber, (ulong)frame.PhysicalMilliseconds);
        writer.Flag(Wire.LaneFrame.NeedsNoAckFieldNumber, !frame.NeedsAck);
    }

    public static LaneFrame ReadFrame(WireReader reader)
    {
        var (session, sequence, ringEpoch, clock, physical) = (0UL, 0UL, 0UL, 0UL, 0UL);
        var (needsNoAck, hasChunks) = (false, false);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.LaneFrame.SessionFieldNumber, WireType.Fixed64):
                    session = reader.Fixed64();
                    break;
                case (Wire.LaneFrame.SequenceFieldNumber, WireType.Varint):
                    sequence = reader.Varint();
                    break;
                case (Wire.LaneFrame.ItemsFieldNumber, WireType.Bytes):
                    hasChunks |= ReadItem(reader.Part()).TotalBytes != 0;
                    break;
                case (Wire.LaneFrame.RingEpochFieldNumber, WireType.Varint):
                    ringEpoch = reader.Varint();
                    break;
                case (Wire.LaneFrame.ClockFieldNumber, WireType.Fixed64):
                    clock = reader.Fixed64();
                    break;
                case (Wire.LaneFrame.PhysicalMillisecondsFieldNumber, WireType.Fixed64):
                    physical = reader.Fixed64();
                    break;
                case (Wire.LaneFrame.NeedsNoAckFieldNumber, WireType.Varint):
                    needsNoAck = reader.Flag();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        var items = FrameItems.OfReceived(reader.Message);
        return new LaneFrame(session, sequence, [], (long)ringEpoch, new HybridTimestamp(clock))
        {
            Contents = hasChunks ? new FrameItems(items.ToImmutableArray()) : items,
            PhysicalMilliseconds = (long)physical,
            NeedsAck = !needsNoAck,
        };
    }

    /// <summary>Writes an item as a field of a frame.</summary>
    public static void WriteItemField(ref WireWriter writer, scoped in LaneItem item)
    {
        var size = default(WireWriter);
        Write(ref size, item);
        writer.Begin(Wire.LaneFrame.ItemsFieldNumber, size.Length);
        Write(ref writer, item);
    }

    /// <summary>Reads the next item of a frame, and skips its other fields. Returns false at the end.</summary>
    public static bool TryReadNextItem(ref WireReader frame, out LaneItem item)
    {
        while (frame.Next())
        {
            if ((frame.Field, frame.Type) is (Wire.LaneFrame.ItemsFieldNumber, WireType.Bytes))
            {
                item = ReadItem(frame.Part());
                return true;
            }

            frame.Skip();
        }

        item = default;
        return false;
    }

    public static void Write(ref WireWriter writer, LaneAck ack)
    {
        writer.Fixed64(Wire.LaneAck.SessionFieldNumber, ack.Session);
        writer.Number(Wire.LaneAck.ThroughFieldNumber, ack.Through);
        writer.Number(Wire.LaneAck.PrefersOthersFieldNumber, ack.PrefersOthers ? 1UL : 0);
    }

    public static LaneAck ReadAck(WireReader reader)
    {
        var (session, through, prefersOthers) = (0UL, 0UL, false);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.LaneAck.SessionFieldNumber, WireType.Fixed64):
                    session = reader.Fixed64();
                    break;
                case (Wire.LaneAck.ThroughFieldNumber, WireType.Varint):
                    through = reader.Varint();
                    break;
                case (Wire.LaneAck.PrefersOthersFieldNumber, WireType.Varint):
                    prefersOthers = reader.Varint() != 0;
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new LaneAck(session, through) { PrefersOthers = prefersOthers };
    }

    private static void Write(ref WireWriter writer, scoped in LaneItem item)
    {
        writer.Number(Wire.LaneItem.NumberFieldNumber, item.Number);
        writer.Number(Wire.LaneItem.KindFieldNumber, (uint)item.Kind);
        writer.Number(Wire.LaneItem.RemainingMillisecondsFieldNumber, LaneCodec.Milliseconds(item.Remaining));
        writer.Bytes(Wire.LaneItem.BodyFieldNumber, item.Body.Span);
        writer.Number(Wire.LaneItem.TotalBytesFieldNumber, (uint)item.TotalBytes);
        writer.Number(Wire.LaneItem.OffsetFieldNumber, (uint)item.Offset);
    }

    private static LaneItem ReadItem(WireReader reader)
    {
        var (number, kind, remaining, total, offset) = (0UL, 0U, 0U, 0U, 0U);
        ReadOnlyMemory<byte> body = default;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.LaneItem.NumberFieldNumber, WireType.Varint):
                    number = reader.Varint();
                    break;
                case (Wire.LaneItem.KindFieldNumber, WireType.Varint):
                    kind = reader.Number32();
                    break;
                case (Wire.LaneItem.RemainingMillisecondsFieldNumber, WireType.Varint):
                    remaining = reader.Number32();
                    break;
                case (Wire.LaneItem.BodyFieldNumber, WireType.Bytes):
                    body = reader.Bytes();
                    break;
                case (Wire.LaneItem.TotalBytesFieldNumber, WireType.Varint):
                    total = reader.Number32();
                    break;
                case (Wire.LaneItem.OffsetFieldNumber, WireType.Varint):
                    offset = reader.Number32();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new LaneItem(
            number, (MessageKind)kind, TimeSpan.FromMilliseconds(remaining), body, checked((int)total), checked((int)offset));
    }
}
