using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// The layout of a target (FORMAT.md). Every name is built from a validated backup ID and a checksum, so nothing that is read from a target
/// can refer to a file outside it. Everything is validated as it is read. Thread-safe.
/// </summary>
/// <param name="target">The storage.</param>
internal sealed class BackupRepository(IBackupTarget target)
{
    public const string DamagedError = "BackupDamaged";

    private const string ManifestFolder = "manifests";
    private const string DataFolder = "data";
    private const string CheckpointName = "pending";

    public IBackupTarget Target => target;

    public static CliException Damaged(string id, string problem) => new(
        ExitCode.Failed, $"Backup {id} is damaged: {problem}.",
        "Run `akkakv backup verify` to find an intact backup, and create a new one.", DamagedError);

    /// <summary>The IDs of the completed backups, oldest first.</summary>
    public async Task<IReadOnlyList<string>> ListIdsAsync(CancellationToken cancellation) =>
    [
        .. (await target.ListAsync(ManifestFolder, cancellation))
            .Select(listed => listed.Name[(ManifestFolder.Length + 1)..]).Where(BackupId.IsValid).Order(BackupId.Order),
    ];

    /// <summary>Loads the manifests of a backup and its ancestors.</summary>
    public async Task<BackupChain> OpenAsync(string id, CancellationToken cancellation)
    {
        List<BackupManifest> chain =
        [
            (BackupId.IsValid(id) ? await ReadManifestAsync(id, cancellation) : null) ?? throw new CliException(
                ExitCode.Failed, $"{target.Location} has no backup with the ID {id}.", "Run `akkakv backup list` to see the IDs.",
                "BackupNotFound"),
        ];
        while (chain[^1].ParentId is { } parentId)
        {
            if (chain.Count == BackupChain.MaximumLength) throw Damaged(id, $"it builds on more than {chain.Count - 1} other backups");
            var parent = await ReadManifestAsync(parentId, cancellation) ?? throw Damaged(id, $"it needs {parentId}, which is missing");
            if (parent.ClusterId != chain[0].ClusterId) throw Damaged(id, $"it needs {parentId}, which is from another cluster");
            chain.Add(parent);
        }

        return new BackupChain(this, chain);
    }

    public CliException NoBackups() => new(
        ExitCode.Failed, $"{target.Location} contains no backups.", "Check the target, or run `akkakv backup create`.", "BackupNotFound");

    /// <summary>Returns null if there is no such backup.</summary>
    public async Task<BackupManifest?> ReadManifestAsync(string id, CancellationToken cancellation)
    {
        try
        {
            if (await target.ReadAsync(ManifestName(id), ManifestCodec.MaximumBytes, cancellation) is not { } bytes) return null;
            var manifest = ManifestCodec.Decode(bytes);
            return manifest.Id != id ? throw new InvalidDataException($"it describes backup {manifest.Id}")
                : manifest.CompletedAt is null ? throw new InvalidDataException("it describes an unfinished backup")
                : manifest;
        }
        catch (InvalidDataException e)
        {
            throw Damaged(id, $"{ManifestName(id)} cannot be read, because {e.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Commits a backup.</summary>
    public Task WriteManifestAsync(BackupManifest manifest, CancellationToken cancellation) =>
        WriteAsync(ManifestName(manifest.Id), manifest, cancellation);

    public Task DeleteManifestAsync(string id, CancellationToken cancellation) => target.DeleteAsync(ManifestName(id), cancellation);

    /// <summary>The progress of an unfinished backup; null if there is none or it is damaged.</summary>
    public async Task<BackupManifest?> ReadCheckpointAsync(CancellationToken cancellation)
    {
        try
        {
            var bytes = await target.ReadAsync(CheckpointName, ManifestCodec.MaximumBytes, cancellation);
            return bytes is not null && ManifestCodec.Decode(bytes) is { CompletedAt: null } checkpoint ? checkpoint : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public Task WriteCheckpointAsync(BackupManifest checkpoint, CancellationToken cancellation) =>
        WriteAsync(CheckpointName, checkpoint, cancellation);

    public Task DeleteCheckpointAsync(CancellationToken cancellation) => target.DeleteAsync(CheckpointName, cancellation);

    public async Task<StoredFile> WriteFileAsync(string id, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        var file = StoredFile.Of(content.Span);
        await target.WriteAsync(FileName(id, file), content, cancellation);
        return file;
    }

    public async Task<IReadOnlyList<BackupEntry>> ReadDataAsync(string id, BackupSegment segment, CancellationToken cancellation) =>
        await ReadFileAsync(id, segment, segment.Data, SegmentFile.ReadData, entry => entry.Token, cancellation);

    public async Task<IReadOnlyList<EntryDigest>> ReadIndexAsync(string id, BackupSegment segment, CancellationToken cancellation) =>
        await ReadFileAsync(id, segment, segment.Index, SegmentFile.ReadIndex, entry => entry.Token, cancellation);

    /// <summary>The segments that have a file which is missing or has the wrong size. Reads no files.</summary>
    public async Task<IReadOnlyList<BackupSegment>> FindIncompleteAsync(BackupManifest manifest, CancellationToken cancellation)
    {
        var sizes = (await target.ListAsync(FolderOf(manifest.Id), cancellation)).ToDictionary(file => file.Name, file => file.Bytes);
        return [.. manifest.Segments.Where(segment => !segment.Files.All(IsStored))];

        bool IsStored(StoredFile file) => sizes.GetValueOrDefault(FileName(manifest.Id, file)) == file.Bytes;
    }

    /// <summary>
    /// The data and index files that no backup needs: those of deleted or abandoned backups, and those that an interrupted run of the given
    /// backup left behind. Names that this format does not use are never included.
    /// </summary>
    public async Task<IReadOnlyList<string>> FindUnusedAsync(BackupManifest latest, CancellationToken cancellation)
    {
        var others = (await ListIdsAsync(cancellation)).Where(id => id != latest.Id).ToHashSet();
        var used = latest.Files.Select(file => FileName(latest.Id, file)).ToHashSet();
        return [.. (await target.ListAsync(DataFolder, cancellation)).Select(listed => listed.Name).Where(IsUnused)];

        bool IsUnused(string name) => name.Split('/') is [_, var id, var file]
            && BackupId.IsValid(id)
            && StoredFile.IsChecksum(Path.ChangeExtension(file, null))
            && Path.GetExtension(file) is "" or DirectoryTarget.TemporarySuffix
            && !others.Contains(id)
            && !used.Contains(name);
    }

    private static string ManifestName(string id) => $"{ManifestFolder}/{id}";

    private static string FolderOf(string id) => $"{DataFolder}/{id}";

    private static string FileName(string id, StoredFile file) => $"{FolderOf(id)}/{file.Sha256}";

    private Task WriteAsync(string name, BackupManifest manifest, CancellationToken cancellation) =>
        ManifestCodec.Encode(manifest) is { Length: <= ManifestCodec.MaximumBytes } bytes
            ? target.WriteAsync(name, bytes, cancellation)
            : throw new CliException(
                ExitCode.Failed, $"The backup has {manifest.Segments.Count:N0} segments, which is more than a manifest can list.",
                "Back up the data directories instead.", "BackupTooLarge");

    private async Task<IReadOnlyList<T>> ReadFileAsync<T>(
        string id, BackupSegment segment, StoredFile? file, Func<ReadOnlyMemory<byte>, IReadOnlyList<T>> parse, Func<T, ulong> tokenOf,
        CancellationToken cancellation)
    {
        if (file is null) return [];
        try
        {
            var bytes = await target.ReadAsync(FileName(id, file), file.Bytes, cancellation)
                ?? throw new InvalidDataException("it is missing");
            if (bytes.Length != file.Bytes) throw new InvalidDataException($"it has {bytes.Length:N0} of its {file.Bytes:N0} bytes");
            if (StoredFile.Of(bytes) != file) throw new InvalidDataException("it does not match its checksum");
            var entries = parse(bytes);
            return tokenOf(entries[0]) >= segment.First && tokenOf(entries[^1]) <= segment.Last
                ? entries
                : throw new InvalidDataException("it has tokens outside its segment");
        }
        catch (InvalidDataException e)
        {
            throw Damaged(id, $"{FileName(id, file)} cannot be read, because {e.Message.TrimEnd('.')}");
        }
    }
}
