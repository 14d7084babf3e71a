using AkkaKv.Protocol;
using AkkaKv.Storage;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Finds the writes in a stopped node's data directory that may not have reached another node.</summary>
/// <remarks>
/// A coordinator stores a write first, so a write with a single copy has this node's dot. It also has a hint, unless the node stopped
/// before it noticed that the other replicas did not respond. Strong keys never have a single copy.
/// </remarks>
public static class WriteSalvage
{
    /// <summary>Far longer than the default of <c>akkakv.hints.after</c>.</summary>
    private const long UnhintedMilliseconds = 30_000;

    private static readonly StorageOptions Options = new() { CompactionDelay = TimeSpan.FromHours(1) };

    /// <summary>Reads every store twice. Opening a store replays its commit log, so the directory must be writable.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">A data directory, or one that a node has moved aside.</param>
    /// <exception cref="InvalidDataException">The identity file is missing or corrupt.</exception>
    /// <exception cref="IOException">A running node uses the directory, or it cannot be read.</exception>
    /// <exception cref="StorageException">A store is corrupt.</exception>
    public static async IAsyncEnumerable<SalvagedWrite> ReadAsync(IFileSystem files, string path)
    {
        var identity = Wire.NodeIdentity.Parser.ParseFrom(
            CheckedFile.Read(files, Path.Combine(path, IdentityFiles.Name)) ?? throw new InvalidDataException("It has no identity file."));
        List<LsmStore> stores = [];
        try
        {
            for (var index = 0; index < identity.Stores; index++) stores.Add(OpenStore(files, path, index));
            foreach (var write in Find(stores, new ReplicaId(identity.Replica))) yield return write;
        }
        finally
        {
            foreach (var store in stores) await store.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static LsmStore OpenStore(IFileSystem files, string path, int index)
    {
        var name = FormattableString.Invariant($"store-{index}");
        return files.FileExists(Path.Combine(path, name, "CURRENT"))
            ? LsmStore.Open(Path.Combine(path, name), Options, files)
            : throw new InvalidDataException($"{name} is missing.");
    }

    private static IEnumerable<SalvagedWrite> Find(List<LsmStore> stores, ReplicaId node)
    {
        var hints = new HintIndex();
        stores.ForEach(hints.Load);
        var lastWriteAt = WritesOf(stores, node).Select(write => write.Version.Timestamp.UnixMilliseconds).DefaultIfEmpty().Max();
        return WritesOf(stores, node)
            .Where(write =>
                write.Version.Timestamp.UnixMilliseconds >= lastWriteAt - UnhintedMilliseconds || hints.IsHinted(Token.Of(write.Key.Span)))
            .Select(write => Describe(write.Key, write.Version) with { Record = write.Record });
    }

    private static IEnumerable<(ReadOnlyMemory<byte> Key, Sibling Version, ReadOnlyMemory<byte> Record)> WritesOf(
        List<LsmStore> stores, ReplicaId node) =>
        from store in stores
        from row in store.Scan(default, RowKey.End)
        where RowKey.IsRecord(row.Key.Span) && !RegisterCodec.IsRegister(row.Value)
        from version in VersionsOf(RecordCodec.Decode(row.Value))
        where version.Dot.Actor.Replica == node && version.DroppedValueHash is null
        select (RowKey.KeyOf(row.Key), version, row.Value);

    /// <summary>Attributes a merged counter, set or map to each of the writes that contribute to it.</summary>
    private static IEnumerable<Sibling> VersionsOf(Record record) => record.Versions.SelectMany(version =>
        MergeableVersions.IsMergeable(version)
            ? record.Siblings.Where(sibling => sibling.ContentType == version.ContentType)
                .Select(sibling => version with { Dot = sibling.Dot, Timestamp = sibling.Timestamp })
            : [version]);

    private static SalvagedWrite Describe(ReadOnlyMemory<byte> key, Sibling version) => new(
        key,
        version.IsTombstone ? default(ReadOnlyMemory<byte>?) : version.Value,
        version.ContentType,
        ApiJson.TimeOf(version.Timestamp.UnixMilliseconds),
        version.ExpiresAtUnixMilliseconds is { } end ? ApiJson.TimeOf(end) : null);
}
