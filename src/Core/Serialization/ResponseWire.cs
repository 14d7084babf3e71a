using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Reads and writes single-key responses without the generated types.</summary>
internal static class ResponseWire
{
    public static void Write(ref WireWriter writer, WriteDone done)
    {
        writer.Bytes(Wire.WriteDone.ContextFieldNumber, done.Context.Span);
        writer.Text(Wire.WriteDone.EtagFieldNumber, done.ETag);
        writer.Text(Wire.WriteDone.VersionFieldNumber, done.Version);
        writer.Text(Wire.WriteDone.WarningFieldNumber, done.Warning);
        WriteNames(ref writer, Wire.WriteDone.ReplicasFieldNumber, done.Replicas);
        writer.Number(Wire.WriteDone.UnseenReplacedFieldNumber, (uint)done.UnseenReplaced);
        writer.Number(Wire.WriteDone.NumberFieldNumber, (ulong)ClientCodec.NumberOf(done));
        writer.Number(Wire.WriteDone.SiblingsFieldNumber, (uint)done.Siblings);
        writer.Flag(Wire.WriteDone.IsRemoteFieldNumber, done.IsRemote);
        writer.Flag(Wire.WriteDone.IsPacedFieldNumber, done.IsPaced);
        if (done is not Updated updated) return;
        writer.Bytes(Wire.WriteDone.ValueFieldNumber, updated.Value.Span);
        writer.Flag(Wire.WriteDone.IsRetriedFieldNumber, updated.IsRetried);
    }

    public static Written ReadWritten(WireReader reader)
    {
        var parts = new DoneParts(reader);
        return new Written(parts.Context, parts.ETag, parts.Version)
        {
            Warning = parts.Warning,
            Replicas = Named(parts.Replicas),
            UnseenReplaced = parts.UnseenReplaced,
            Siblings = parts.Siblings,
            IsRemote = parts.IsRemote,
            IsPaced = parts.IsPaced,
        };
    }

    public static Deleted ReadDeleted(WireReader reader)
    {
        var parts = new DoneParts(reader);
        return new Deleted(parts.Context, parts.ETag, parts.Version)
        {
            Warning = parts.Warning,
            Replicas = Named(parts.Replicas),
            UnseenReplaced = parts.UnseenReplaced,
            Siblings = parts.Siblings,
            IsRemote = parts.IsRemote,
            IsPaced = parts.IsPaced,
        };
    }

    public static void Write(ref WireWriter writer, Found found)
    {
        foreach (var version in found.Versions)
        {
            var size = default(WireWriter);
            Write(ref size, version);
            writer.Begin(Wire.Found.VersionsFieldNumber, size.Length);
            Write(ref writer, version);
        }

        writer.Bytes(Wire.Found.ContextFieldNumber, found.Context.Span);
        writer.Text(Wire.Found.EtagFieldNumber, found.ETag);
        writer.Text(Wire.Found.VersionFieldNumber, found.Version);
        writer.Flag(Wire.Found.IsSloppyFieldNumber, found.IsSloppy);
        writer.Flag(Wire.Found.IsAgreedFieldNumber, found.IsAgreed);
        writer.Flag(Wire.Found.IsRemoteFieldNumber, found.IsRemote);
        writer.Flag(Wire.Found.IsPacedFieldNumber, found.IsPaced);
        WriteNames(ref writer, Wire.Found.ReplicasFieldNumber, found.Replicas);
    }

    public static Found ReadFound(WireReader reader)
    {
        var versions = ImmutableArray.CreateBuilder<VersionedValue>(1);
        ReadOnlyMemory<byte> context = default;
        var (etag, version, isSloppy, isAgreed) = ("", "", false, false);
        var isRemote = false;
        var isPaced = false;
        List<string>? replicas = null;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Found.VersionsFieldNumber, WireType.Bytes):
                    versions.Add(ReadVersion(reader.Part()));
                    break;
                case (Wire.Found.ContextFieldNumber, WireType.Bytes):
                    context = reader.Bytes();
                    break;
                case (Wire.Found.EtagFieldNumber, WireType.Bytes):
                    etag = reader.Text();
                    break;
                case (Wire.Found.VersionFieldNumber, WireType.Bytes):
                    version = reader.Text();
                    break;
                case (Wire.Found.IsSloppyFieldNumber, WireType.Varint):
                    isSloppy = reader.Flag();
                    break;
                case (Wire.Found.IsAgreedFieldNumber, WireType.Varint):
                    isAgreed = reader.Flag();
                    break;
                case (Wire.Found.IsRemoteFieldNumber, WireType.Varint):
                    isRemote = reader.Flag();
                    break;
                case (Wire.Found.IsPacedFieldNumber, WireType.Varint):
                    isPaced = reader.Flag();
                    break;
                case (Wire.Found.ReplicasFieldNumber, WireType.Bytes):
                    (replicas ??= []).Add(reader.Text());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new Found(versions.DrainToImmutable(), context, etag, version, isSloppy)
        {
            IsAgreed = isAgreed,
            IsRemote = isRemote,
            IsPaced = isPaced,
            Replicas = Named(replicas),
        };
    }

    public static void Write(ref WireWriter writer, NotFound notFound)
    {
        writer.Bytes(Wire.NotFound.ContextFieldNumber, notFound.Context.Span);
        writer.Flag(Wire.NotFound.IsSloppyFieldNumber, notFound.IsSloppy);
        writer.Flag(Wire.NotFound.IsRemoteFieldNumber, notFound.IsRemote);
        WriteNames(ref writer, Wire.NotFound.ReplicasFieldNumber, notFound.Replicas);
    }

    public static NotFound ReadNotFound(WireReader reader)
    {
        ReadOnlyMemory<byte> context = default;
        var isSloppy = false;
        var isRemote = false;
        List<string>? replicas = null;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.NotFound.ContextFieldNumber, WireType.Bytes):
                    context = reader.Bytes();
                    break;
                case (Wire.NotFound.IsSloppyFieldNumber, WireType.Varint):
                    isSloppy = reader.Flag();
                    break;
                case (Wire.NotFound.IsRemoteFieldNumber, WireType.Varint):
                    isRemote = reader.Flag();
                    break;
                case (Wire.NotFound.ReplicasFieldNumber, WireType.Bytes):
                    (replicas ??= []).Add(reader.Text());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new NotFound(context) { IsSloppy = isSloppy, IsRemote = isRemote, Replicas = Named(replicas) };
    }

    private static void Write(ref WireWriter writer, VersionedValue version)
    {
        writer.Bytes(Wire.VersionedValue.ValueFieldNumber, version.Value.Span);
        writer.Text(Wire.VersionedValue.ContentTypeFieldNumber, version.ContentType);
        writer.Flag(Wire.VersionedValue.IsDeletedFieldNumber, version.IsDeleted);
        writer.Text(Wire.VersionedValue.VersionFieldNumber, version.Version);
        if (version.ExpiresAtUnixMilliseconds is { } end) writer.PresentNumber(Wire.VersionedValue.ExpiresAtFieldNumber, (ulong)end);
        if (version.TimeToLive is { } time)
            writer.PresentNumber(Wire.VersionedValue.TimeToLiveMillisecondsFieldNumber, ClientCodec.Milliseconds(time));
        writer.Fixed64(Wire.VersionedValue.WrittenAtFieldNumber, version.WrittenAt.Value);
    }

    private static VersionedValue ReadVersion(WireReader reader)
    {
        ReadOnlyMemory<byte> value = default;
        var (contentType, isDeleted, version) = ("", false, "");
        long? expiresAt = null;
        TimeSpan? timeToLive = null;
        ulong writtenAt = 0;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.VersionedValue.ValueFieldNumber, WireType.Bytes):
                    value = reader.Bytes();
                    break;
                case (Wire.VersionedValue.ContentTypeFieldNumber, WireType.Bytes):
                    contentType = reader.Text();
                    break;
                case (Wire.VersionedValue.IsDeletedFieldNumber, WireType.Varint):
                    isDeleted = reader.Flag();
                    break;
                case (Wire.VersionedValue.VersionFieldNumber, WireType.Bytes):
                    version = reader.Text();
                    break;
                case (Wire.VersionedValue.ExpiresAtFieldNumber, WireType.Varint):
                    expiresAt = (long)reader.Varint();
                    break;
                case (Wire.VersionedValue.TimeToLiveMillisecondsFieldNumber, WireType.Varint):
                    timeToLive = ClientCodec.Time(reader.Varint());
                    break;
                case (Wire.VersionedValue.WrittenAtFieldNumber, WireType.Fixed64):
                    writtenAt = reader.Fixed64();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new VersionedValue(value, contentType, isDeleted, version)
        {
            ExpiresAtUnixMilliseconds = expiresAt,
            TimeToLive = timeToLive,
            WrittenAt = new HybridTimestamp(writtenAt),
        };
    }

    private static void WriteNames(ref WireWriter writer, int field, ImmutableArray<string> names)
    {
        foreach (var name in names) writer.PresentText(field, name);
    }

    private static ImmutableArray<string> Named(List<string>? names) => names is null ? [] : [.. names];

    /// <summary>The decoded fields of a write response.</summary>
    private readonly ref struct DoneParts
    {
        public DoneParts(WireReader reader)
        {
            (ETag, Version, Warning) = ("", "", "");
            while (reader.Next())
            {
                switch (reader.Field, reader.Type)
                {
                    case (Wire.WriteDone.ContextFieldNumber, WireType.Bytes):
                        Context = reader.Bytes();
                        break;
                    case (Wire.WriteDone.EtagFieldNumber, WireType.Bytes):
                        ETag = reader.Text();
                        break;
                    case (Wire.WriteDone.VersionFieldNumber, WireType.Bytes):
                        Version = reader.Text();
                        break;
                    case (Wire.WriteDone.WarningFieldNumber, WireType.Bytes):
                        Warning = reader.Text();
                        break;
                    case (Wire.WriteDone.ReplicasFieldNumber, WireType.Bytes):
                        (Replicas ??= []).Add(reader.Text());
                        break;
                    case (Wire.WriteDone.UnseenReplacedFieldNumber, WireType.Varint):
                        UnseenReplaced = (int)reader.Number32();
                        break;
                    case (Wire.WriteDone.SiblingsFieldNumber, WireType.Varint):
                        Siblings = (int)reader.Number32();
                        break;
                    case (Wire.WriteDone.IsRemoteFieldNumber, WireType.Varint):
                        IsRemote = reader.Flag();
                        break;
                    case (Wire.WriteDone.IsPacedFieldNumber, WireType.Varint):
                        IsPaced = reader.Flag();
                        break;
                    default:
                        reader.Skip();
                        break;
                }
            }
        }

        public ReadOnlyMemory<byte> Context { get; }

        public string ETag { get; }

        public string Version { get; }

        public string Warning { get; }

        public List<string>? Replicas { get; }

        public int UnseenReplaced { get; }

        public int Siblings { get; }

        public bool IsRemote { get; }

        public bool IsPaced { get; }
    }
}
