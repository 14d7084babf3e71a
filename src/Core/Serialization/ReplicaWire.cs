namespace AkkaKv.Protocol;

/// <summary>Reads and writes the replica messages that every read and write needs, without the generated types.</summary>
internal static class ReplicaWire
{
    private static readonly ReplicaStored Stored = new();

    public static void Write(ref WireWriter writer, ReplicaRead read)
    {
        writer.Bytes(Wire.ReplicaRead.KeyFieldNumber, read.Key.Span);
        writer.Fixed64(Wire.ReplicaRead.KnownHashFieldNumber, read.KnownHash);
        writer.Number(Wire.ReplicaRead.RegisterLimitBytesFieldNumber, (ulong)read.RegisterLimitBytes);
        writer.Number(Wire.ReplicaRead.PurgeNumberFieldNumber, read.PurgeNumber);
        writer.Fixed64(Wire.ReplicaRead.HolderFieldNumber, read.Holder.Value);
        writer.Fixed64(Wire.ReplicaRead.LockCoordinatorFieldNumber, read.Lock?.Coordinator.Value ?? 0);
        writer.Fixed64(Wire.ReplicaRead.LockBeganAtFieldNumber, read.Lock?.BeganAt.Value ?? 0);
    }

    public static ReplicaRead ReadRead(WireReader reader)
    {
        ReadOnlyMemory<byte> key = default;
        var (knownHash, purgeNumber) = (0UL, 0UL);
        var registerLimitBytes = 0;
        var holder = default(ReplicaId);
        ulong lockCoordinator = 0;
        ulong lockBeganAt = 0;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.ReplicaRead.KeyFieldNumber, WireType.Bytes):
                    key = reader.Bytes();
                    break;
                case (Wire.ReplicaRead.KnownHashFieldNumber, WireType.Fixed64):
                    knownHash = reader.Fixed64();
                    break;
                case (Wire.ReplicaRead.RegisterLimitBytesFieldNumber, WireType.Varint):
                    registerLimitBytes = (int)reader.Varint();
                    break;
                case (Wire.ReplicaRead.HolderFieldNumber, WireType.Fixed64):
                    holder = new ReplicaId(reader.Fixed64());
                    break;
                case (Wire.ReplicaRead.LockCoordinatorFieldNumber, WireType.Fixed64):
                    lockCoordinator = reader.Fixed64();
                    break;
                case (Wire.ReplicaRead.LockBeganAtFieldNumber, WireType.Fixed64):
                    lockBeganAt = reader.Fixed64();
                    break;
                case (Wire.ReplicaRead.PurgeNumberFieldNumber, WireType.Varint):
                    purgeNumber = reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new ReplicaRead(key, knownHash)
        {
            PurgeNumber = purgeNumber,
            RegisterLimitBytes = registerLimitBytes,
            Holder = holder,
            Lock = ConditionLock.FromWire(lockCoordinator, lockBeganAt),
        };
    }

    public static void Write(ref WireWriter writer, ReplicaStore store)
    {
        writer.Bytes(Wire.ReplicaStore.KeyFieldNumber, store.Key.Span);
        writer.Bytes(Wire.ReplicaStore.RecordFieldNumber, store.Record.Span);
        writer.Fixed64(Wire.ReplicaStore.HintForFieldNumber, store.HintFor.Value);
        writer.Number(Wire.ReplicaStore.PurgeNumberFieldNumber, store.PurgeNumber);
        writer.Flag(Wire.ReplicaStore.AsksForUnseenFieldNumber, store.AsksForUnseen);
        writer.Flag(Wire.ReplicaStore.OmitsValuesFieldNumber, store.OmitsValues);
        writer.Number(Wire.ReplicaStore.ReplacedExpiryFieldNumber, (ulong)store.ReplacedExpiry);
        writer.Fixed64(Wire.ReplicaStore.LockCoordinatorFieldNumber, store.Lock?.Coordinator.Value ?? 0);
        writer.Fixed64(Wire.ReplicaStore.LockBeganAtFieldNumber, store.Lock?.BeganAt.Value ?? 0);
    }

    public static ReplicaStore ReadStore(WireReader reader)
    {
        ReadOnlyMemory<byte> key = default, record = default;
        var hintFor = 0UL;
        var purgeNumber = 0UL;
        var asksForUnseen = false;
        var omitsValues = false;
        var replacedExpiry = 0L;
        ulong lockCoordinator = 0;
        ulong lockBeganAt = 0;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.ReplicaStore.KeyFieldNumber, WireType.Bytes):
                    key = reader.Bytes();
                    break;
                case (Wire.ReplicaStore.RecordFieldNumber, WireType.Bytes):
                    record = reader.Bytes();
                    break;
                case (Wire.ReplicaStore.HintForFieldNumber, WireType.Fixed64):
                    hintFor = reader.Fixed64();
                    break;
                case (Wire.ReplicaStore.PurgeNumberFieldNumber, WireType.Varint):
                    purgeNumber = reader.Varint();
                    break;
                case (Wire.ReplicaStore.AsksForUnseenFieldNumber, WireType.Varint):
                    asksForUnseen = reader.Varint() != 0;
                    break;
                case (Wire.ReplicaStore.OmitsValuesFieldNumber, WireType.Varint):
                    omitsValues = reader.Varint() != 0;
                    break;
                case (Wire.ReplicaStore.ReplacedExpiryFieldNumber, WireType.Varint):
                    replacedExpiry = (long)reader.Varint();
                    break;
                case (Wire.ReplicaStore.LockCoordinatorFieldNumber, WireType.Fixed64):
                    lockCoordinator = reader.Fixed64();
                    break;
                case (Wire.ReplicaStore.LockBeganAtFieldNumber, WireType.Fixed64):
                    lockBeganAt = reader.Fixed64();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new ReplicaStore(key, record)
        {
            HintFor = new ReplicaId(hintFor),
            PurgeNumber = purgeNumber,
            AsksForUnseen = asksForUnseen,
            OmitsValues = omitsValues,
            ReplacedExpiry = replacedExpiry,
            Lock = ConditionLock.FromWire(lockCoordinator, lockBeganAt),
        };
    }

    public static void Write(ref WireWriter writer, ReplicaStored stored)
    {
        writer.Bytes(Wire.ReplicaStored.UnseenFieldNumber, stored.Unseen.Span);
        writer.Number(Wire.ReplicaStored.PurgeNumberFieldNumber, stored.PurgeNumber);
    }

    public static ReplicaStored ReadStored(WireReader reader)
    {
        if (!reader.HasMore) return Stored;
        ReadOnlyMemory<byte> unseen = default;
        var purgeNumber = 0UL;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.ReplicaStored.UnseenFieldNumber, WireType.Bytes):
                    unseen = reader.Bytes();
                    break;
                case (Wire.ReplicaStored.PurgeNumberFieldNumber, WireType.Varint):
                    purgeNumber = reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new ReplicaStored { Unseen = unseen, PurgeNumber = purgeNumber };
    }

    public static void Write(ref WireWriter writer, ReplicaRecord record)
    {
        writer.Fixed64(Wire.ReplicaRecord.HashFieldNumber, record.Hash);
        writer.Bytes(Wire.ReplicaRecord.RecordFieldNumber, record.Record.Span);
        writer.Number(Wire.ReplicaRecord.PurgeNumberFieldNumber, record.PurgeNumber);
    }

    public static ReplicaRecord ReadRecord(WireReader reader)
    {
        var (hash, purgeNumber) = (0UL, 0UL);
        ReadOnlyMemory<byte> record = default;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.ReplicaRecord.HashFieldNumber, WireType.Fixed64):
                    hash = reader.Fixed64();
                    break;
                case (Wire.ReplicaRecord.RecordFieldNumber, WireType.Bytes):
                    record = reader.Bytes();
                    break;
                case (Wire.ReplicaRecord.PurgeNumberFieldNumber, WireType.Varint):
                    purgeNumber = reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new ReplicaRecord(hash, record) { PurgeNumber = purgeNumber };
    }
}
