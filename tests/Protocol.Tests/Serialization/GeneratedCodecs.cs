using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

/// <summary>
/// Reference codecs for the hand-written ones, using the types generated from <c>akkakv.proto</c>.
/// </summary>
internal static class GeneratedLanes
{
    public static Wire.LaneFrame ToWire(LaneFrame frame)
    {
        var wire = new Wire.LaneFrame
        {
            Session = frame.Session,
            Sequence = frame.Sequence,
            RingEpoch = (ulong)frame.RingEpoch,
            Clock = frame.Clock.Value,
            PhysicalMilliseconds = (ulong)frame.PhysicalMilliseconds,
            NeedsNoAck = !frame.NeedsAck,
        };
        foreach (var item in frame.Items)
        {
            wire.Items.Add(new Wire.LaneItem
            {
                Number = item.Number,
                Kind = (uint)item.Kind,
                RemainingMilliseconds = LaneCodec.Milliseconds(item.Remaining),
                Body = UnsafeByteOperations.UnsafeWrap(item.Body),
                TotalBytes = (uint)item.TotalBytes,
                Offset = (uint)item.Offset,
            });
        }

        return wire;
    }

    public static LaneFrame FromWire(Wire.LaneFrame wire) => new(
        wire.Session,
        wire.Sequence,
        [.. wire.Items.Select(item => new LaneItem(
            item.Number, (MessageKind)item.Kind, TimeSpan.FromMilliseconds(item.RemainingMilliseconds), item.Body.Memory,
            checked((int)item.TotalBytes), checked((int)item.Offset)))],
        (long)wire.RingEpoch,
        new HybridTimestamp(wire.Clock))
    {
        PhysicalMilliseconds = (long)wire.PhysicalMilliseconds,
        NeedsAck = !wire.NeedsNoAck,
    };

    public static Wire.LaneAck ToWire(LaneAck ack) => new() { Session = ack.Session, Through = ack.Through, PrefersOthers = ack.PrefersOthers };

    public static LaneAck FromWire(Wire.LaneAck wire) => new(wire.Session, wire.Through) { PrefersOthers = wire.PrefersOthers };
    public static Wire.ReplicaRead ToWire(ReplicaRead read) => new()
    {
        Key = Wrap(read.Key),
        KnownHash = read.KnownHash,
        Holder = read.Holder.Value,
        PurgeNumber = read.PurgeNumber,
        RegisterLimitBytes = read.RegisterLimitBytes,
        LockCoordinator = read.Lock?.Coordinator.Value ?? 0,
        LockBeganAt = read.Lock?.BeganAt.Value ?? 0,
    };

    public static ReplicaRead FromWire(Wire.ReplicaRead wire) => new(wire.Key.Memory, wire.KnownHash)
    {
        Holder = new ReplicaId(wire.Holder),
        PurgeNumber = wire.PurgeNumber,
        RegisterLimitBytes = wire.RegisterLimitBytes,
        Lock = ConditionLock.FromWire(wire.LockCoordinator, wire.LockBeganAt),
    };

    public static Wire.ReplicaStore ToWire(ReplicaStore store) => new()
    {
        Key = Wrap(store.Key),
        Record = Wrap(store.Record),
        HintFor = store.HintFor.Value,
        PurgeNumber = store.PurgeNumber,
        AsksForUnseen = store.AsksForUnseen,
        ReplacedExpiry = store.ReplacedExpiry,
        LockCoordinator = store.Lock?.Coordinator.Value ?? 0,
        LockBeganAt = store.Lock?.BeganAt.Value ?? 0,
    };

    public static ReplicaStore FromWire(Wire.ReplicaStore wire) => new(wire.Key.Memory, wire.Record.Memory)
    {
        HintFor = new ReplicaId(wire.HintFor),
        PurgeNumber = wire.PurgeNumber,
        AsksForUnseen = wire.AsksForUnseen,
        ReplacedExpiry = wire.ReplacedExpiry,
        Lock = ConditionLock.FromWire(wire.LockCoordinator, wire.LockBeganAt),
    };

    public static Wire.ReplicaStored ToWire(ReplicaStored stored) => new() { Unseen = Wrap(stored.Unseen), PurgeNumber = stored.PurgeNumber };

    public static ReplicaStored FromWire(Wire.ReplicaStored wire) => new() { Unseen = wire.Unseen.Memory, PurgeNumber = wire.PurgeNumber };

    public static Wire.ReplicaRecord ToWire(ReplicaRecord record) => new() { Hash = record.Hash, Record = Wrap(record.Record), PurgeNumber = record.PurgeNumber };

    public static ReplicaRecord FromWire(Wire.ReplicaRecord wire) => new(wire.Hash, wire.Record.Memory) { PurgeNumber = wire.PurgeNumber };

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}

/// <summary>The reference codec for records.</summary>
internal static class GeneratedRecords
{
    /// <summary>Encodes a record.</summary>
    public static byte[] Encode(Record record)
    {
        var wire = new Wire.Record();
        foreach (var entry in record.Vector.Entries)
            wire.Vector.Add(new Wire.VectorEntry { Replica = entry.Actor.Replica.Value, Epoch = entry.Actor.Epoch, Counter = entry.Counter });
        foreach (var sibling in record.Siblings) wire.Siblings.Add(ToWire(sibling, record.Vector));
        foreach (var copy in record.SupersededCopies)
        {
            wire.SupersededRetries.Add(new Wire.SupersededRetry
            {
                Actor = (uint)record.Vector.IndexOf(copy.Dot.Actor),
                Counter = copy.Dot.Counter,
                WriteId = ToWire(copy.WriteId),
            });
        }

        return wire.ToByteArray();
    }

    /// <summary>
    /// Decodes a record; its values share memory with <paramref name="bytes"/>. Throws <see cref="InvalidDataException"/> if these are
    /// not the bytes of a record.
    /// </summary>
    public static Record Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            var wire = Wire.Record.Parser.ParseFrom(bytes.Span);
            var entries = wire.Vector.Select(entry =>
                new VectorEntry(new VersionActor(new ReplicaId(entry.Replica), entry.Epoch), entry.Counter)).ToList();
            return new Record(
                VersionVector.Of(entries),
                wire.Siblings.Select(sibling => FromWire(sibling, entries)),
                wire.SupersededRetries.Select(copy => new SupersededRetry(
                    new Dot(entries[checked((int)copy.Actor)].Actor, copy.Counter),
                    FromWire(copy.WriteId ?? throw new ArgumentException("a superseded retry has no write id")))));
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException or OverflowException)
        {
            throw new InvalidDataException($"These {bytes.Length} bytes are not a record: {e.Message}", e);
        }
    }

    private static Wire.WriteId ToWire(WriteId id) => new()
    {
        Source = ByteString.CopyFrom(id.Source.ToByteArray()),
        Number = id.Number,
        IsRetry = id.IsRetry,
    };

    private static WriteId FromWire(Wire.WriteId wire) => new(new Guid(wire.Source.Span), wire.Number, wire.IsRetry);

    private static Wire.Sibling ToWire(Sibling sibling, VersionVector vector)
    {
        var wire = new Wire.Sibling
        {
            Actor = (uint)vector.IndexOf(sibling.Dot.Actor),
            Counter = sibling.Dot.Counter,
            WriteId = ToWire(sibling.WriteId),
            Timestamp = sibling.Timestamp.Value,
            ContentType = sibling.ContentType,
            IsTombstone = sibling.IsTombstone,
            Value = UnsafeByteOperations.UnsafeWrap(sibling.Value),
        };
        if (sibling.ExpiresAtUnixMilliseconds is { } end) wire.ExpiresAt = end;
        if (sibling.DroppedValueHash is { } hash) wire.DroppedValueHash = hash;
        for (var place = 0; place < vector.Entries.Length; place++)
        {
            var counter = sibling.Past.CounterOf(vector.Entries[place].Actor);
            if (counter == UsualPast(vector.Entries[place], sibling.Dot)) continue;
            wire.PastActors.Add((uint)place);
            wire.PastCounters.Add(counter);
        }

        return wire;
    }

    /// <summary>An actor's counter in the past of a write with no concurrent versions: everything except the write itself.</summary>
    private static ulong UsualPast(VectorEntry entry, Dot written) =>
        entry.Actor == written.Actor ? written.Counter - 1 : entry.Counter;

    private static Sibling FromWire(Wire.Sibling wire, List<VectorEntry> entries)
    {
        var dot = new Dot(entries[checked((int)wire.Actor)].Actor, wire.Counter);
        return FromWire(wire, dot, PastFromWire(wire, dot, entries));
    }

    private static VersionVector PastFromWire(Wire.Sibling wire, Dot dot, List<VectorEntry> entries)
    {
        if (wire.PastActors.Count != wire.PastCounters.Count) throw new ArgumentException("a past has places without counters");
        var past = entries.ConvertAll(entry => entry with { Counter = UsualPast(entry, dot) });
        for (var i = 0; i < wire.PastActors.Count; i++)
        {
            var place = checked((int)wire.PastActors[i]);
            past[place] = past[place] with { Counter = wire.PastCounters[i] };
        }

        return VersionVector.Of(past);
    }

    private static Sibling FromWire(Wire.Sibling wire, Dot dot, VersionVector past) => new()
    {
        Dot = dot,
        Past = past,
        WriteId = FromWire(wire.WriteId ?? throw new ArgumentException("a sibling has no write id")),
        Timestamp = new HybridTimestamp(wire.Timestamp),
        ExpiresAtUnixMilliseconds = wire.HasExpiresAt ? wire.ExpiresAt : null,
        ContentType = wire.ContentType,
        IsTombstone = wire.IsTombstone,
        Value = wire.Value.Memory,
        DroppedValueHash = wire.HasDroppedValueHash ? wire.DroppedValueHash : null,
    };
}

/// <summary>The reference codec for strong key messages.</summary>
internal static class GeneratedRegisters
{
    public static Wire.RegisterRequest ToWire(RegisterRequest request)
    {
        var wire = new Wire.RegisterRequest { Key = UnsafeByteOperations.UnsafeWrap(request.Key), RegisterLimitBytes = request.RegisterLimitBytes };
        if (request is RegisterPrepare prepare) wire.Ballot = ToWire(prepare.Ballot);
        if (request is RegisterAccept accept) wire.Record = UnsafeByteOperations.UnsafeWrap(accept.Record);
        return wire;
    }

    public static RegisterPrepare PrepareOf(Wire.RegisterRequest wire) =>
        new(wire.Key.Memory, FromWire(wire.Ballot)) { RegisterLimitBytes = wire.RegisterLimitBytes };

    public static RegisterQuery QueryOf(Wire.RegisterRequest wire) => new(wire.Key.Memory) { RegisterLimitBytes = wire.RegisterLimitBytes };

    public static RegisterAccept AcceptOf(Wire.RegisterRequest wire) =>
        new(wire.Key.Memory, wire.Record.Memory) { RegisterLimitBytes = wire.RegisterLimitBytes };

    public static Wire.RegisterVote ToWire(RegisterVote vote) => new()
    {
        IsNewKey = vote.IsNewKey,
        Accepted = vote.Accepted == default ? null : ToWire(vote.Accepted),
        IsGranted = vote.IsGranted,
        Promised = ToWire(vote.Promised),
        Record = UnsafeByteOperations.UnsafeWrap(vote.Record),
    };

    public static RegisterVote FromWire(Wire.RegisterVote wire) =>
        new(wire.IsGranted, FromWire(wire.Promised)) { Record = wire.Record.Memory, IsNewKey = wire.IsNewKey, Accepted = FromWire(wire.Accepted) };

    public static Wire.RegisterVectorQuery ToWire(RegisterVectorQuery query) => new()
    {
        Keys = { query.Keys.Select(UnsafeByteOperations.UnsafeWrap) },
        WantsRecords = query.WantsRecords,
        IsAtomic = query.IsAtomic,
    };

    public static RegisterVectorQuery FromWire(Wire.RegisterVectorQuery wire) =>
        new([.. wire.Keys.Select(key => key.Memory)]) { WantsRecords = wire.WantsRecords, IsAtomic = wire.IsAtomic };

    public static Wire.RegisterVector ToWire(RegisterVector vector) => new() { Entries = { vector.Entries.Select(ToWire) } };

    public static RegisterVector FromWire(Wire.RegisterVector wire) => new([.. wire.Entries.Select(FromWire)]);

    private static Wire.RegisterEntry ToWire(RegisterEntry entry) => new()
    {
        Round = entry.Accepted.Round,
        Proposer = entry.Accepted.Proposer,
        Record = UnsafeByteOperations.UnsafeWrap(entry.Record),
        IsMissing = entry.IsMissing,
        PurgeNumber = entry.PurgeNumber,
        FloorRevision = entry.FloorRevision,
        OmittedBytes = entry.OmittedBytes,
    };

    private static RegisterEntry FromWire(Wire.RegisterEntry wire) => new()
    {
        Accepted = new Ballot(wire.Round, wire.Proposer),
        Record = wire.Record.Memory,
        IsMissing = wire.IsMissing,
        PurgeNumber = wire.PurgeNumber,
        FloorRevision = wire.FloorRevision,
        OmittedBytes = wire.OmittedBytes,
    };

    private static Wire.Ballot ToWire(Ballot ballot) => new() { Round = ballot.Round, Proposer = ballot.Proposer };

    private static Ballot FromWire(Wire.Ballot? wire) => wire is null ? default : new Ballot(wire.Round, wire.Proposer);
}
